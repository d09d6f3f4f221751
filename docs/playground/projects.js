// A project is { files, arguments }: the editor's texts by file name, and the rest of the command line. It is kept in
// the browser's storage, and travels in the fragment of a link. There it may also have the id of its `exercise`.

const MAX_FILES = 10;
const MAX_BYTES = 200_000;
const FILE_NAME = /^[A-Za-z_]\w{0,40}\.py$/;
// Several playgrounds can share a host.
const PREFIX = `precede:${new URL(".", location.href).pathname}:`;

function validate({ files, arguments: words, exercise }) {
  const entries = Object.entries(files);
  const areFiles = entries.length > 0 && entries.length <= MAX_FILES && entries.every(([name, text]) => FILE_NAME.test(name) && typeof text === "string");
  if (!areFiles || typeof words !== "string") throw new Error("not a project");
  return { files, arguments: words, exercise };
}

// Returns whether the browser has stored it. Without a project, the stored one is removed.
export function save(id, project) {
  try {
    if (project) localStorage.setItem(PREFIX + id, JSON.stringify(project));
    else localStorage.removeItem(PREFIX + id);
    return true;
  } catch {
    return false;
  }
}

export function load(id) {
  try {
    return validate(JSON.parse(localStorage.getItem(PREFIX + id)));
  } catch {
    return null;
  }
}

// Calls `onChange` whenever another tab may have stored a project. A page that the Back button restores has missed that.
export function watch(onChange) {
  addEventListener("storage", ({ key }) => key?.startsWith(PREFIX) && onChange());
  addEventListener("pageshow", ({ persisted }) => persisted && onChange());
}

export async function encode(project) {
  const json = new Blob([JSON.stringify(project)]);
  if (json.size > MAX_BYTES) throw new Error(`A link holds at most ${MAX_BYTES / 1000} kB.`);
  const packed = await new Response(json.stream().pipeThrough(new CompressionStream("deflate"))).arrayBuffer();
  const base64 = btoa(Array.from(new Uint8Array(packed), (byte) => String.fromCharCode(byte)).join(""));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

// Throws if the text is not from `encode`.
export async function decode(text) {
  const packed = Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (character) => character.charCodeAt(0));
  let size = 0;
  const limit = new TransformStream({
    transform(chunk, stream) {
      size += chunk.length;
      if (size > MAX_BYTES) throw new Error("too large");
      stream.enqueue(chunk);
    },
  });
  return validate(await new Response(new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate")).pipeThrough(limit)).json());
}
