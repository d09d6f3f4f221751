"""Prepares a user's specification for TLC in a temporary folder, so that nothing is written beside the user's files.

A `Workspace` holds the text of a TLA+ module and of all that it imports. precede may edit these copies before TLC gets
them: it translates PlusCal to TLA+, adds definitions for command-line options, and blanks proofs whose libraries are
missing. `Workspace.locate` maps a line of a copy back to the user's file, for error messages.
"""

import os
import re
import shutil
import tempfile
import zipfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path

from precede.checker.support.decoding import escape_kept_bytes
from precede.checker.support.errors import EnvironmentProblem, SpecificationError
from precede.checker.support.files import read_text
from ..common.config_file import blank, blank_comments, blank_spans
from .pluscal_map import ALGORITHM, TRANSLATION, AlgorithmMap

MAX_MODULE_BYTES = 2**24
MAX_DATA_BYTES = 2**28
HEADER = re.compile(r"-(?<!--)-{3,}[ \t]*MODULE\s+(\w+)\s*-{4,}")
HEADER_OR_END = re.compile(rf"{HEADER.pattern}|====+")  # a search is much faster if each branch starts with a literal
IMPORT = re.compile(r"\bEXTENDS\s+(\w+(?:\s*,\s*\w+)*)|\bINSTANCE\s+(\w+)")
CONSTANTS = re.compile(r"\bCONSTANTS?\s+(\w+(?:\s*,\s*\w+)*)")
STRING = re.compile(r'"((?:[^"\\\n]|\\.)*)"')

PROOF_LIBRARIES = {
    "TLAPS": "",
    "NaturalsInduction": "Integers",
    "WellFoundedInduction": "Integers",
    "FiniteSetTheorems": "Integers, FiniteSets, Sequences",
    "FunctionTheorems": "Integers",
    "SequenceTheorems": "Integers, Sequences",
    "BagsTheorems": "Integers, Bags",
}
"""The modules of the proof system TLAPS, which only proofs need, and the standard modules that they pass on."""
PROOF_START = re.compile(r"(?:THEOREM|LEMMA|COROLLARY|PROPOSITION|USE|HIDE)\b")
UNIT_START = re.compile(
    r"-{4}|={4}|(?:ASSUME|ASSUMPTION|AXIOM|CONSTANTS?|VARIABLES?|LOCAL|INSTANCE|RECURSIVE)\b"
    r"|(?!<|DEFINE\b|LET\b)[^=]*(?:==|≜)"
)
"""A line that starts a declaration or a definition, and so ends the proof before it."""
BEFORE_SEQUENT = re.compile(r"(?:==|≜|SUFFICES|THEOREM|LEMMA|COROLLARY|PROPOSITION|^<\d+>\w*\.?)$")
"""The end of a line after which ASSUME belongs to a theorem (ASSUME ... PROVE), and is no declaration."""
STATEMENT = re.compile(r"\s*\w+\s+(\w+)\s*==.*?(?=<\d+>|\b(?:PROOF|BY|OBVIOUS|OMITTED)\b|\Z)", re.DOTALL)
"""A named theorem, up to the start of its proof."""


@dataclass
class Module:
    """A module: the user's file, and the text that TLC gets.

    `translation` is the range of lines that the PlusCal translator wrote, and `shift` how far it moved the lines after
    them. `added` names the option behind each line that precede added. `breaks` are the lines that precede split in
    two, in that order. `algorithm` leads from a translation, also the user's own, to the PlusCal algorithm.
    """

    path: Path
    text: str
    translation: range = range(0)
    shift: int = 0
    added: dict[int, str] = field(default_factory=dict)
    breaks: list[int] = field(default_factory=list)
    algorithm: AlgorithmMap | None = None
    original: str = ""
    """The text of the file."""

    def undo_breaks(self, line: int) -> int:
        """Return the number that a line of the text had before any was split."""
        for split in reversed(self.breaks):
            line -= line > split
        return line

    @property
    def code(self) -> str:
        """The text with everything blanked that the parser skips: comments, and what surrounds the module."""
        return _extract_code(self.text)

    def list_imports(self) -> Iterator[tuple[str, int]]:
        """Yield the name and the line of each module that this one extends or instantiates."""
        code = self.code
        for clause in IMPORT.finditer(code):
            for name in re.compile(r"\w+").finditer(code, *clause.span(clause.lastindex or 0)):
                yield name[0], code.count("\n", 0, name.start()) + 1

    @property
    def lacks_translation(self) -> bool:
        """Whether the module has a PlusCal algorithm that was never translated."""
        translation = TRANSLATION.search(self.text)
        is_translated = translation is not None and "==" in translation[1]
        return bool(ALGORITHM.search(self.text)) and not is_translated and not re.search(r"\bNext\s*==", self.code)

    def set_translation(self, text: str) -> None:
        """Replace the text by the output of the PlusCal translator."""
        found = TRANSLATION.search(text)
        first, last = (text.count("\n", 0, offset) + 1 for offset in (found.span() if found else (0, 0)))
        self.translation = range(first, last + 1)
        self.shift = text.rstrip().count("\n") - self.text.rstrip().count("\n")
        self.text = text


class Workspace:
    """The modules of a specification by name, the `root` module first, and the `folder` in which TLC runs.

    `missing_proof_libraries` names the modules of TLAPS that were not found, so that the proofs were left out.
    """

    def __init__(self, file: Path, libraries: Sequence[Path], folder: Path) -> None:
        """Read the module in `file`, and those that it imports from its own folder or the libraries (folders or jars).

        Raises EnvironmentProblem if a file cannot be read, and SpecificationError if it has no module of its name.
        """
        for library in libraries:
            if not library.is_dir() and not zipfile.is_zipfile(library):
                raise EnvironmentProblem(f"--library {library}: there is no such folder or jar")
        self.folder = folder
        self.root = file.stem
        self.folders = [file.parent, *(library for library in libraries if library.is_dir())]
        self.jars = [library.resolve() for library in libraries if not library.is_dir()]
        self.jars += [jar.resolve() for place in self.folders[1:] for jar in sorted(place.glob("*.jar"))]
        self.modules = {self.root: _read_module(file)}
        absent = self._read_imports()
        self.missing_proof_libraries: list[str] = []
        for name in PROOF_LIBRARIES:
            if name in absent and not any(_has_module(jar, name) for jar in self.jars):
                self.missing_proof_libraries.append(name)

    def _read_imports(self) -> set[str]:
        """Read all that the root imports, directly or not. Return the names without a file, such as Naturals."""
        pending, absent = [self.root], set()
        for importer in pending:
            for name, _ in self.modules[importer].list_imports():
                if name in self.modules:
                    continue
                paths = (place / f"{name}.tla" for place in self.folders)
                if path := next(filter(os.path.isfile, paths), None):
                    self.modules[name] = _read_module(path)
                    pending.append(name)
                else:
                    absent.add(name)
        return absent

    def copy(self) -> Workspace:
        """Return a workspace for another run of a tool, with its own modules and a new folder inside this one's."""
        other = deepcopy(self)
        other.folder = Path(tempfile.mkdtemp(prefix="copy-", dir=self.folder))
        return other

    def read_source(self, module: str) -> str:
        """Return the text of a module without its comments; nothing for one that is not the user's."""
        return self.modules[module].code if module in self.modules else ""

    def mentions(self, pattern: str) -> bool:
        """Return whether a regular expression matches in the code of any module."""
        return any(re.search(pattern, module.code) for module in self.modules.values())

    def list_extended(self) -> list[str]:
        """Return the root and the user's modules that it extends, directly or not; not those that it instantiates."""
        names = [self.root]
        for name in names:
            clauses = " ".join(extended for extended, _ in IMPORT.findall(self.modules[name].code))
            names += [other for other in re.findall(r"\w+", clauses) if other in self.modules and other not in names]
        return names

    def list_constants(self) -> list[str]:
        """Return the names of the constants that a configuration can set."""
        code = re.sub(r"\([\s_,]*\)", "", "\n".join(self.modules[name].code for name in self.list_extended()))
        return list(dict.fromkeys(re.findall(r"\w+", " ".join(CONSTANTS.findall(code)))))

    def locate_definition(self, name: str, modules: Sequence[str] = ()) -> str | None:
        """Return the place of the first definition of a name in these modules, by default in all; or None."""
        for own in modules or self.modules:
            code = self.modules[own].code
            if found := re.search(rf"\b{re.escape(name)}\s*(?:\([^()]*\)\s*|\[[^][]*\]\s*)?(?:==|≜)", code):
                return self.locate(own, code.count("\n", 0, found.start()) + 1)
        return None

    def add_module(self, text: str) -> None:
        """Add a generated module, under the name in its header."""
        name = HEADER.findall(text)[0]
        self.modules[name] = Module(Path(f"{name}.tla"), text)

    def define(self, definition: str, option: str) -> None:
        """Add a definition at the end of the root module. Errors in it are reported at `option`."""
        root = self.modules[self.root]
        end = len(root.code)
        last_line = root.text.count("\n", 0, end) + 1
        root.added[root.undo_breaks(last_line) + 1] = option
        root.text = f"{root.text[:end]}\n{' '.join(definition.splitlines())}\n{root.text[end:]}"

    def locate(self, module: str, line: int | None = None) -> str:
        """Return the place in the user's files, as file:line, of a line of a module's copy."""
        if module not in self.modules:
            return f"{module}.tla" if line is None else f"{module}.tla:{line}"
        own = self.modules[module]
        if line is None:
            return str(own.path)
        line = own.undo_breaks(line)
        if option := own.added.get(line) or own.added.get(line - 1):  # an unfinished one fails on the next line
            return option
        if origin := own.algorithm and own.algorithm.find_origin(line):
            return f"{own.path}:{origin[0]}{origin[1]}"
        if line in own.translation:
            return f"{own.path}:{own.translation.start - 1} (in the translation of the algorithm that ends here)"
        return f"{own.path}:{line - own.shift if line > own.translation.start else line}"

    def write(self) -> None:
        """Write the modules, and copy the data files that they name, such as the input of JsonDeserialize."""
        for name in self.missing_proof_libraries:
            extends = f"EXTENDS {PROOF_LIBRARIES[name]}" if PROOF_LIBRARIES[name] else ""
            (self.folder / f"{name}.tla").write_text(f"---- MODULE {name} ----\n{extends}\n====\n", encoding="utf-8")
        outside = (blank_spans(module.code, _find_theorems(module.code)) for module in self.modules.values())
        used = set(re.findall(r"\w+", "\n".join(outside))) if self.missing_proof_libraries else set()
        for name, module in self.modules.items():
            skipped = _find_proofs(module.code, used) if self.missing_proof_libraries else ()
            (self.folder / f"{name}.tla").write_text(blank_spans(module.text, skipped), encoding="utf-8")
            for string in set(STRING.findall(module.code)):
                for base in (Path(), self.folders[0]):
                    self._copy_data_file(base, Path(string))

    def _copy_data_file(self, base: Path, name: Path) -> None:
        source, target = base / name, self.folder / name
        with suppress(OSError, ValueError):  # most strings name no file
            is_inside = not name.is_absolute() and name.suffix != ".tla" and ".." not in name.parts
            if is_inside and source.is_file() and not target.exists() and source.stat().st_size <= MAX_DATA_BYTES:
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(source, target)


@lru_cache(maxsize=64)
def _extract_code(text: str) -> str:
    header = HEADER.search(text)
    start = header.start() if header else 0
    code, depth = blank(text[:start]) + blank_comments(text[start:]), 0
    for mark in HEADER_OR_END.finditer(STRING.sub(lambda string: blank(string[0]), code)):
        depth += 1 if mark[1] else -1
        if not depth:
            return code[: mark.start()]
    return code


def read_tla_file(path: Path, description: str = "specification") -> str:
    """Return the text of a module or a configuration. Raises EnvironmentProblem.

    A byte that does not decode becomes an escape, which is harmless in a comment, and a syntax error anywhere else.
    """
    return escape_kept_bytes(read_text(path, description, MAX_MODULE_BYTES))


def _read_module(path: Path) -> Module:
    text = read_tla_file(path)
    header = HEADER.search(text)
    if header is None:
        raise SpecificationError(f"{path}:1: not a TLA+ module: it has no line ---- MODULE {path.stem} ----")
    if header[1] != path.stem:
        line = text.count("\n", 0, header.start()) + 1
        raise SpecificationError(
            f"{path}:{line}: the module is called {header[1]}, so its file must be {header[1]}.tla"
        )
    return Module(path, text, original=text)


def _has_module(jar: Path, name: str) -> bool:
    with suppress(OSError, zipfile.BadZipFile), zipfile.ZipFile(jar) as archive:
        return f"{name}.tla" in archive.namelist()
    return False


def _find_proofs(code: str, used: set[str]) -> Iterator[tuple[int, int]]:
    """Yield the span of each proof, and of its statement too unless the theorem's name is `used`."""
    for start, end in _find_theorems(code):
        statement = STATEMENT.match(code, start, end)
        yield statement.end() if statement and statement[1] in used else start, end


def _find_theorems(code: str) -> Iterator[tuple[int, int]]:
    """Yield the span of each theorem with its proof: up to the next declaration that is indented no further."""
    start, indent, offset, previous = None, 0, 0, ""
    for line in code.split("\n"):
        content = line.strip()
        column = len(line) - len(line.lstrip())
        if start is not None and column <= indent and _starts_declaration(content, previous):
            yield start, offset
            start = None
        if start is None and PROOF_START.match(content):
            start, indent = offset, column
        offset, previous = offset + len(line) + 1, content or previous
    if start is not None:
        yield start, len(code)


def _starts_declaration(line: str, previous: str) -> bool:
    """Return whether a line ends the theorem before it. An ASSUME may also continue the `previous` line."""
    if line.startswith("ASSUME") and BEFORE_SEQUENT.search(previous):
        return False
    return bool(PROOF_START.match(line) or UNIT_START.match(line))
