// Starts Python with precede in it. The page's worker, the build and the tests under Node all use this.

const SIGVTALRM = 26;
const TICK_MILLISECONDS = 250;
const READS_PER_CLOCK = 64;
// A pack is a zip archive, which the last step of the build compresses as a whole with xz.
const INSTALL = `
import importlib, io, lzma, site, zipfile

def install(pack):
    content = pack.to_bytes()
    content = content if content.startswith(b"PK") else lzma.decompress(content)
    zipfile.ZipFile(io.BytesIO(content)).extractall(site.getsitepackages()[0])
    importlib.invalidate_caches()

install`;

// `read` returns the bytes of one of the playground's files, and `onTick` is called a few times a second while Python
// code runs. The result's `run` takes the editor's files and a command line.
export async function startPrecede(loadPyodide, read, onTick = () => {}) {
  const archives = Promise.all(["libraries.pack", "precede.pack"].map(read));
  const pyodide = await loadPyodide({ stdin: () => null, env: { COLUMNS: "120" } });
  const install = pyodide.runPython(INSTALL);
  for (const archive of await archives) install(archive);
  const command = pyodide.pyimport("precede_playground");
  pyodide.setInterruptBuffer(makeTimer(onTick));

  let hasZ3 = false;
  async function prepare(line) {
    if (hasZ3 || !/^precede\s+(prove|minimal|claims)\b|--engine[ =]z3/.test(line)) return;
    install(await read("z3.pack"));
    hasZ3 = true;
  }
  async function run(files, line, onProgress = () => {}) {
    await prepare(line);
    return JSON.parse(command.run_command(JSON.stringify(files), line, onProgress));
  }
  return { pyodide, prepare, run };
}

// Python reads element 0 of its interrupt buffer very often, and raises the signal that it finds there. So a getter can
// be the timer with which precede stops a call that does not return (`every_cpu_seconds` in support/signals.py).
function makeTimer(onTick) {
  let reads = 0;
  let due = 0;
  return {
    get 0() {
      if (++reads % READS_PER_CLOCK || performance.now() < due) return 0;
      due = performance.now() + TICK_MILLISECONDS;
      onTick();
      return SIGVTALRM;
    },
    set 0(cleared) {},
  };
}
