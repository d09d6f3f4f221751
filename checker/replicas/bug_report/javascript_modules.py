"""Handles the modules of JavaScript for an exported test: the class's own file, and the packages that it loads.

A test has the class's file as the body of a function, so its imports and exports must be rewritten:

    import { Doc } from "library";        const { Doc } = await import("library");
    export class Mine { ... }             class Mine { ... }
                                          return Mine;

That is done with regular expressions, for the usual forms. `verification` runs the result.
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ..class_source import ClassSource
from .calls import BugTest

_IMPORT = re.compile(r"""^import\s+(?:(?P<clause>[\w$\s,*{}]+?)\s*from\s*)?(?P<module>["'][^"'\n]+["']);?""", re.M)
_LOADED_NAMES = re.compile(r"""\b(?:require|import|library)\(((?:["'][^"'\n]+["'],? ?)+)\)""")
"""The quoted names in a call that loads a module."""
_EXPORTED_CLASS = re.compile(r"^module\.exports = (?=class\b)", re.MULTILINE)
_EXPORTED_NAME = re.compile(r"^module\.exports = (?:\{ *([\w$]+) *\}|([A-Z][\w$]*));?\s*\Z", re.MULTILINE)
"""A last line such as `module.exports = { Mine };` or `module.exports = Mine;`."""


def convert_module(source: ClassSource) -> str:
    """Return the source as the body of a function that returns the class.

    A static import would run first. Here the library is loaded only after the clock and random numbers are pinned.
    """
    code = re.sub(r"\A#!.*", "", source.text)
    if source.is_wrapper:
        return re.sub(r"^serve\((\w+)\);?$", r"return \1;", code, flags=re.MULTILINE)
    code = _IMPORT.sub(_convert_import, code)
    code = code.replace("import.meta.url", 'require("url").pathToFileURL(process.argv[1])')
    code, exported = _remove_exports(code)
    return _return_class(code, exported, source.name)


def _convert_import(match: re.Match[str]) -> str:
    """Turn an import statement into declarations that await a dynamic import."""
    clause, module = match["clause"] or "", f"await import({match['module']})"
    statements = []
    if default := re.match(r"[\w$]+", clause):
        statements.append(f"const {{ default: {default[0]} }} = {module};")
    if namespace := re.search(r"\*\s*as\s+([\w$]+)", clause):
        statements.append(f"const {namespace[1]} = {module};")
    if names := re.search(r"\{[^}]*\}", clause):
        pattern = re.sub(r"\s+as\s+", ": ", names[0])
        statements.append(f"const {pattern} = {module};")
    return " ".join(statements) or f"{module};"


def _remove_exports(code: str) -> tuple[str, list[str]]:
    """Return code without `export`, and the exported names. A default export without a name goes to module.exports."""
    code = re.sub(r"^export default (?=class\s+(?!extends\b)[\w$])", "export ", code, flags=re.MULTILINE)
    names = re.findall(r"^export (?:class|const|let|var) ([\w$]+)", code, re.MULTILINE)
    for listed in re.findall(r"^export \{([^}]*)\}", code, re.MULTILINE):
        names += (item.split()[0] for item in listed.split(",") if item.strip())
    code = re.sub(r"^export default ", "module.exports = ", code, flags=re.MULTILINE)
    return re.sub(r"^export (\{[^}]*\};?)?", "", code, flags=re.MULTILINE), names


def _return_class(code: str, exported: list[str], name: str) -> str:
    """End the code with a `return` of the class `name`, or of the only export, or else of the export with a view."""
    uses_of_exports = len(re.findall(r"\bexports\b", code))
    if not uses_of_exports and (name in exported or len(exported) == 1):
        return f"{code}\nreturn {name if name in exported else exported[0]};"
    if uses_of_exports == 1 and (match := _EXPORTED_CLASS.search(code)):
        return f"{code[: match.start()]}const Exported = {code[match.end() :]}\nreturn Exported;"
    if uses_of_exports == 1 and (match := _EXPORTED_NAME.search(code)) and f"class {match[1] or match[2]} " in code:
        return f"{code[: match.start()]}return {match[1] or match[2]};"
    named = f"exported[{json.dumps(name)}] ?? " if name else ""
    return (
        f"const module = {{ exports: {{}} }}, {{ exports }} = module;\n{code}\n"
        f"const exported = {{ {''.join(f'{one}, ' for one in exported)}...module.exports }};\n"
        f"return {named}[module.exports, ...Object.values(exported)].find((one) => one?.prototype?.view);"
    )


def adapt_to_file(test: BugTest, file: Path) -> BugTest:
    """Return a script of library calls with a definition of `require`, if Node takes `file` for an ES module."""
    if test.language != "javascript" or not _is_module(file):
        return test
    definition = 'const require = (await import("module")).createRequire(import.meta.url);\n'
    return test._replace(text=re.sub(r"\A(?://.*\n)*", lambda header: header[0] + definition, test.text))


def _is_module(file: Path) -> bool:
    for folder in file.absolute().parents if file.suffix == ".js" else ():
        with suppress(OSError, ValueError, AttributeError):
            return bool(json.loads((folder / "package.json").read_bytes()).get("type") == "module")
    return file.suffix == ".mjs"


def loads_files(code: str) -> bool:
    """Return whether code loads a module by its path."""
    return any(names.lstrip("\"'").startswith((".", "/")) for names in _LOADED_NAMES.findall(code))


def list_libraries(code: str, path: Path) -> Iterator[str]:
    """Yield "name version" for each installed package that the code loads."""
    modules = (name for names in _LOADED_NAMES.findall(code) for name in re.findall(r"[^\"', ]+", names))
    packages = ("/".join(name.split("/")[: 2 if name.startswith("@") else 1]) for name in modules)
    for package in dict.fromkeys(packages):
        if not package.startswith(".") and (version := find_version(package, path)):
            yield f"{package} {version}"


def find_version(package: str, path: Path) -> str | None:
    """Return the version of an npm package, as installed for the file `path` or the current folder; None if absent."""
    for folder in (*path.absolute().parents, Path.cwd(), *Path.cwd().parents):
        with suppress(OSError, ValueError, LookupError, TypeError):
            return str(json.loads((folder / "node_modules" / package / "package.json").read_bytes())["version"])
    return None
