"""Finds what a specification reads besides its modules: data files, environment variables and Java code."""

import hashlib
import os
import re
from pathlib import Path

from ..common.config_file import ConfigFile, blank_comments
from .side_effects import COMMANDS, READERS, find_working_folder
from .workspace import Workspace

IO_MODULES = ("Json", "CSV", "IOUtils")
"""The modules that define the reading operators. A user may keep copies of them."""
LITERAL = r'"[^"\\\n]*"'
CSV_LAYOUT = r'(?:<<[^<>]*>>|\w+)\s*,\s*(?:"[^"]*"|\w+)\s*,'
"""The columns and the delimiter, which CSVRead takes before the file."""
FILE_ARGUMENT = re.compile(
    rf"(?:(?:Deserialize|\bCSVRecords)\s*\(|\bCSVRead\s*\(\s*{CSV_LAYOUT})\s*({LITERAL}|(?:IOEnv\.)?\w+)\s*[,)]"
)


def digest_outside_inputs(workspace: Workspace, config: ConfigFile) -> list[str | None] | None:
    """Return the present value or digest of each such input, or None if the text does not show them all."""
    code = "\n".join(module.code for name, module in workspace.modules.items() if name not in IO_MODULES)
    settings = blank_comments(config.text)
    values = [_evaluate_name(argument, code, settings) for argument in FILE_ARGUMENT.findall(code)]
    names = [value for value in values if value]
    if len(names) < len(re.findall(READERS, code)) or re.search(rf"{COMMANDS}|\bIOEnv\b(?!\.\w)", code):
        return None
    variables = [os.environ.get(name) for name in re.findall(r"\bIOEnv\.(\w+)", code)]
    files = [find_working_folder(workspace) / name for name in names]
    classes = [file for folder in workspace.folders for file in sorted(folder.glob("*.class"))]
    try:
        return [*variables, *map(_digest_file, [*files, *classes, *workspace.jars])]
    except OSError:
        return None


def _evaluate_name(argument: str, code: str, settings: str) -> str | None:
    """Return the value of a string, an environment variable, or a name for a string. None if it is computed."""
    if argument.startswith('"'):
        return argument[1:-1]
    if argument.startswith("IOEnv."):
        return os.environ.get(argument.removeprefix("IOEnv."))
    value = rf"\s*({LITERAL}(?!\s*[\\∘]))?"  # empty unless it is a string to which nothing is appended
    values: list[str] = re.findall(rf"\b{argument}\s*(?:==|≜|<-){value}", code)
    values += re.findall(rf"\b{argument}\s*(?:=|<-){value}", settings)
    return values[0][1:-1] if len(values) == 1 and values[0] else None


def _digest_file(path: Path) -> str:
    if not path.is_file():  # reading a pipe would take its data from TLC
        raise FileNotFoundError(path)
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
