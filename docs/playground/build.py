"""Builds the playground, with the course beside it, and serves both on loopback: `python docs/playground/build.py`.

npm and pip fetch the versions in package-lock.json and requirements.txt. Downloads and results stay in
build/playground/, and are used again while their inputs are unchanged.
"""

import argparse
import gzip
import hashlib
import json
import lzma
import re
import shutil
import subprocess
import sys
import time
import zipfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from precede.checker.output.course.exercises import read_exercises
from precede.checker.output.viewer.html_builder import bundle_script, csp_hash, read_asset, render_index_page
from precede.checker.support.portable import lock_file

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CACHE = ROOT / "build/playground"
DOWNLOADS = CACHE / "downloads"
PYODIDE = DOWNLOADS / "node_modules/pyodide"
PINS = ("package.json", "package-lock.json", "requirements.txt")
LOCK_POLL_SECONDS = 0.05

PACKAGES = {"checker/entrance": "precede", "docs/playground/precede_playground": "precede_playground"} | {
    name: f"precede/{name}" for name in ("checker", "models", "proofs", "tla")
}
"""The folders of the repository, and where each is installed."""
UNUSED_SOURCES = re.compile(r"__pycache__|\.(svg|csv|parquet)$|^precede/checker/entrance/")
UNUSED_IN_WHEELS = re.compile(
    r"/(tests|include|f2py)/|\.(pyi|pxd|a)$|_tests\.cpython|\.so\.\d|/$|^pygments/lexers/(?!_mapping|__init__|python\.)"
)
README_MODELS = {"thrifty.py": "Thrifty clocks, which have a bug", "clocks.py": "Vector clocks"}
PAPERS = {
    "ks.py": "Kshemkalyani and Singhal",
    "jang.py": "Jang, Park, Cho and Yoon",
    "gk.py": "Gambhire and Kshemkalyani",
    "sa.py": "Sanchez and Alvarez",
}

WITHOUT_MANUAL = (
    "<main><h1>The manual is not on this server</h1><p>It is in the folder docs of precede's repository, where "
    "<code>python docs/build_site.py</code> writes a site with both the manual and the playground.</p>"
    '<p><a href="playground/index.html">Back to the playground</a></p></main>'
)
"""The target of the playground's link to the manual, if the playground is built alone."""


class Unavailable(Exception):
    """The playground cannot be built here. The message says what is missing."""


def build_playground() -> Path:
    """Return the folder of the built playground. Raises Unavailable without npm, or if a download fails."""
    if not (shutil.which("npm") and shutil.which("node")):
        raise Unavailable("Node.js and npm are not installed")
    download_packages()
    folder = CACHE / "site/playground"
    scripts = [HERE / name for name in (*PINS, "build.py", "bytecode.py", "headless.js", "python.js")]
    _refresh(folder, [*scripts, *(path for _, path in _list_sources())], _pack_python)
    _write_page(folder)
    return folder


def download_packages() -> Path:
    """Return the folder with the pinned packages. Raises Unavailable if a download fails."""
    _refresh(DOWNLOADS, (HERE / name for name in PINS), _download)
    return DOWNLOADS


def _refresh(folder: Path, inputs: Iterable[Path], fill: Callable[[Path], None]) -> None:
    """Fill the folder anew, unless that was completed for the same inputs."""
    stamp = CACHE / f"{folder.name}.sha256"
    digest = hashlib.sha256(b"".join(path.name.encode() + path.read_bytes() for path in inputs)).hexdigest()
    with _lock_folder(folder):
        if folder.is_dir() and stamp.is_file() and stamp.read_text() == digest:
            return
        stamp.unlink(missing_ok=True)
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        fill(folder)
        stamp.write_text(digest)


@contextmanager
def _lock_folder(folder: Path) -> Iterator[None]:
    """Wait until no other build fills the folder. The tests of the site and of the playground may run side by side."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{folder.name}.lock").open("w") as lock:
        while True:
            try:
                lock_file(lock.fileno())
                break
            except BlockingIOError:
                time.sleep(LOCK_POLL_SECONDS)
        yield


def _run(program: str, *arguments: object, input: str = "") -> str:
    command = [shutil.which(program) or program, *map(str, arguments)]
    return subprocess.run(
        command, cwd=DOWNLOADS, input=input, stdout=subprocess.PIPE, encoding="utf-8", check=True
    ).stdout


def _download(folder: Path) -> None:
    for name in PINS:
        shutil.copy(HERE / name, folder)
    try:
        _run("npm", "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=0")
        python = _read_pyodide_lock()["info"]
        _run(
            sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--no-deps",
            "--only-binary=:all:", f"--platform=pyemscripten_{python['abi_version']}_wasm32",
            f"--python-version={python['python']}", "--dest=wheels", "--requirement=requirements.txt",
        )  # fmt: skip
    except subprocess.CalledProcessError as error:
        raise Unavailable(f"{'pip' if 'pip' in error.cmd else 'npm'} could not download its packages") from None


def _read_pyodide_lock() -> dict[str, Any]:
    return json.loads((PYODIDE / "pyodide-lock.json").read_text("utf-8")) | {"packages": {}}


def _pack_python(folder: Path) -> None:
    """Write Pyodide and the packages, with the bytecode of what the first example's check imports."""
    for name in ("pyodide.mjs", "pyodide.asm.mjs", "python_stdlib.zip"):
        shutil.copy(PYODIDE / name, folder)
    (folder / "pyodide.asm.wasm.gzip").write_bytes(gzip.compress((PYODIDE / "pyodide.asm.wasm").read_bytes(), 6))
    wheels = sorted((DOWNLOADS / "wheels").iterdir())
    _write_archive(folder / "z3.pack", _read_wheels(wheel for wheel in wheels if wheel.name.startswith("z3")))
    _write_archive(
        folder / "libraries.pack", _read_wheels(wheel for wheel in wheels if not wheel.name.startswith("z3"))
    )
    _write_archive(folder / "precede.pack", ((name, path.read_bytes()) for name, path in _list_sources()))

    first = next(list_examples())
    line = f"precede check {first['arguments']} --sends auto --open"
    (answer,) = run_headless(folder, [{"files": first["files"], "line": line}], HERE / "bytecode.py")
    if not answer["page"]:
        raise RuntimeError(f"under Pyodide, `{line}` drew no counterexample:\n{answer['reports'][0]['text']}")
    for pack in folder.glob("*.pack"):
        pack.write_bytes(lzma.compress(pack.read_bytes()))
    (folder / "licences.txt").write_text("\n\n".join(_list_licences(wheels)), "utf-8")


def _write_page(folder: Path) -> None:
    sizes = {path.name: path.stat().st_size for path in folder.iterdir() if path.suffix in (".zip", ".gzip", ".pack")}
    _bundle(folder, "worker.js", "esm", SIZES=sizes, LOCK=_read_pyodide_lock())
    frame_style, frame_script = ((HERE / name).read_text("utf-8") for name in ("frame.css", "frame.js"))
    frame_head = f"<style>{frame_style}</style><script>{frame_script}</script>"
    # From disk, a module would not even show a hint.
    _bundle(folder, "page.js", "iife", EXAMPLES=list(list_examples()), FRAME_HEAD=frame_head)
    hashes = " ".join(f"'{csp_hash(script)}'" for script in (bundle_script(), frame_script))
    page = (HERE / "index.html").read_text("utf-8").replace("FRAME_HASHES", hashes)
    (folder / "index.html").write_text(page, "utf-8")
    (folder / "style.css").write_text(read_asset("theme.css") + (HERE / "style.css").read_text("utf-8"), "utf-8")


def run_headless(folder: Path, requests: list[dict[str, Any]], *script: Path) -> list[dict[str, Any]]:
    """Give requests to a built playground under Node, as headless.js describes, and return its answers."""
    return json.loads(_run("node", HERE / "headless.js", folder, PYODIDE, *script, input=json.dumps(requests)))


def _list_sources() -> Iterator[tuple[str, Path]]:
    for source, target in PACKAGES.items():
        for path in sorted((ROOT / source).rglob("*")):
            name = f"{target}/{path.relative_to(ROOT / source).as_posix()}"
            if path.is_file() and not UNUSED_SOURCES.search(name):
                yield name, path


def _read_wheels(wheels: Iterable[Path]) -> Iterator[tuple[str, bytes]]:
    for wheel in wheels:
        with zipfile.ZipFile(wheel) as archive:
            yield from ((name, archive.read(name)) for name in archive.namelist() if not UNUSED_IN_WHEELS.search(name))


def _write_archive(path: Path, files: Iterable[tuple[str, bytes]]) -> None:
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in files:
            archive.writestr(name, content)


def _bundle(folder: Path, entry: str, format: str, **constants: object) -> None:
    options = {
        "entryPoints": [str(HERE / entry)],
        "outdir": str(folder),
        "nodePaths": [str(DOWNLOADS / "node_modules")],
        "define": {name: json.dumps(value) for name, value in constants.items()},
        "format": format,
        "bundle": True,
        "minify": True,
    }
    script = "require('esbuild').buildSync(JSON.parse(require('fs').readFileSync(0, 'utf8')))"
    _run("node", "--input-type=commonjs", "--eval", script, input=json.dumps(options))


def list_examples() -> Iterator[dict[str, Any]]:
    """Yield the page's examples: the models of the README and of the papers, and the exercises of the course."""
    blocks = re.findall(r"^```python\n(# (\w+\.py)\n.*?)^```", (ROOT / "README.md").read_text("utf-8"), re.M | re.S)
    readme = {name: text for text, name in blocks}
    for name, title in README_MODELS.items():
        imported = [f"{module}.py" for module in re.findall(r"^from (\w+) import", readme[name], re.M)]
        files = {file: readme[file] for file in (name, *imported) if file in readme}
        yield {"id": Path(name).stem, "group": "First models", "title": title, "files": files, "arguments": name}
    for name, title in PAPERS.items():
        files = {name: (ROOT / "models/one_page" / name).read_text("utf-8")}
        yield {"id": Path(name).stem, "group": "The four papers", "title": title, "files": files, "arguments": name}
    for number, exercise in enumerate(read_exercises(), 1):
        yield {
            "id": exercise.name,
            "group": "Exercises",
            "title": f"Exercise {number}: {exercise.title}",
            "files": {exercise.file: exercise.source},
            "arguments": exercise.file,
            "exercise": {key: asdict(exercise)[key] for key in ("lesson", "task", "hint")},
        }


def _list_licences(wheels: list[Path]) -> Iterator[str]:
    """Yield the name and licence of each package that the playground contains, and the licence files that it has."""
    yield f"==== precede\n\n{(ROOT / 'LICENSE').read_text('utf-8')}"
    for path, package in json.loads((HERE / "package-lock.json").read_text("utf-8"))["packages"].items():
        if path and not package.get("dev"):
            source = json.loads((DOWNLOADS / path / "package.json").read_text("utf-8")).get("repository")
            source = source["url"] if isinstance(source, dict) else source
            yield f"==== {Path(path).relative_to('node_modules')}, {package['version']}, {package['license']}, {source}"
            yield from (file.read_text("utf-8") for file in (DOWNLOADS / path).glob("LICENSE*"))
    yield "==== Python, which is part of Pyodide (PSF-2.0)"
    yield from (path.read_text("utf-8") for path in Path(argparse.__file__).parent.glob("LICENSE.txt"))
    for name, content in _read_wheels(wheels):
        if name.endswith(".dist-info/METADATA"):
            yield "==== " + ", ".join(
                re.findall(r"^(?:Name|Version|Home-page|License(?:-Expression)?): (.*)", content.decode(), re.M)
            )
        elif re.search(r"\.dist-info/(licenses/|LICEN)", name):
            yield f"---- {name}\n\n{content.decode(errors='replace')}"


def main() -> None:
    """Build, and serve until Ctrl-C."""
    parser = argparse.ArgumentParser(description="Build the playground and the course, and serve them on loopback.")
    parser.add_argument("--port", type=int, default=8000, help="the port; 0 takes any free one (default: 8000)")
    parser.add_argument("--no-serve", action="store_true", help="only build")
    options = parser.parse_args()
    print("building the playground", flush=True)
    try:
        site = build_playground().parent
    except Unavailable as reason:
        sys.exit(f"the playground cannot be built: {reason}")
    _run(sys.executable, "-m", "precede", "teach", "-o", site / "course", "--playground", "../playground/index.html")
    (site / "index.html").write_text('<meta http-equiv="refresh" content="0; url=playground/index.html">\n')
    (site / "contents.html").write_text(render_index_page("The manual", [WITHOUT_MANUAL]), "utf-8")
    print(f"any web server can publish the folder {site}", flush=True)
    if options.no_serve:
        return
    try:
        server = ThreadingHTTPServer(("127.0.0.1", options.port), partial(SimpleHTTPRequestHandler, directory=site))
    except (OSError, OverflowError) as error:
        sys.exit(f"--port {options.port} cannot be served ({error}); --port 0 takes any free one")
    print(f"open http://127.0.0.1:{server.server_port}/playground/ in a browser; Ctrl-C ends the server", flush=True)
    with server, suppress(KeyboardInterrupt):
        server.serve_forever()


if __name__ == "__main__":
    main()
