"""Lets a specification write its files once, and where plain TLC would write them.

The user's search runs in the user's folder. A further run of TLC has a temporary one, unless the specification reads
files, whose names it may compute. In these runs, the operators of TLC and the CommunityModules that write files do
nothing.
"""

import os
import re
from pathlib import Path

from precede.checker.support.errors import EnvironmentProblem
from ..common.config_file import ConfigFile
from .workspace import STRING, Workspace

WRITERS = {
    ("Json", "JsonSerialize"): "(p_file, p_value) == TRUE",
    ("Json", "ndJsonSerialize"): "(p_file, p_value) == TRUE",
    ("CSV", "CSVWrite"): "(p_template, p_value, p_file) == TRUE",
    ("CSV", "CSVWriteRecord"): "(p_record, p_delimiter, p_headers, p_file) == TRUE",
    ("IOUtils", "IOSerialize"): "(p_value, p_file, p_compress) == TRUE",
    ("IOUtils", "Serialize"): (
        '(p_value, p_file, p_options) == IF p_options.format # "TXT" THEN TRUE '
        'ELSE [exitValue |-> 0, stdout |-> "Finish writing to the file with success!", stderr |-> ""]'
    ),
}
"""For each module and operator that writes a file: a definition with the result of a successful call."""
# A search is much faster if each branch starts with a literal, so these test the start of the word after that.
READERS = r"Deserialize\b|CSV(?<=\bCSV)Re(?:ad|cords)\b"
COMMANDS = r"IO(?<=\bIO)(?:Env)?Exec(?:Template)?\b"


def find_working_folder(workspace: Workspace) -> Path:
    """Return the folder for the user's search: the current one, unless the specification's input is beside it."""
    names = {name for module in workspace.modules.values() for name in STRING.findall(module.code)}
    folders = (Path(), workspace.folders[0]) if workspace.mentions(READERS) else (Path(),)
    return max(folders, key=lambda folder: sum(os.path.isfile(folder / name) for name in names))


def disable_writers(workspace: Workspace, config: ConfigFile) -> None:
    """Override the operators that write files, as far as the specification uses them."""
    imported = {name for module in workspace.modules.values() for name, _ in module.list_imports()}
    for (module, operator), definition in WRITERS.items():
        if module in imported and workspace.mentions(rf"\b{operator}\b") and operator not in config.names("CONSTANT"):
            if not workspace.mentions(rf"\bPrecede{operator}\b"):
                workspace.define(f"Precede{operator}{definition}", operator)
            config.assign(operator, f"<- [{module}] Precede{operator}")


def refuse_commands(workspace: Workspace) -> None:
    """Raise EnvironmentProblem if the specification may start programs. It needs their results, so they would run."""
    if any(re.search(COMMANDS, module.code) for name, module in workspace.modules.items() if name != "IOUtils"):
        raise EnvironmentProblem("a further run of TLC would repeat the commands of IOExec")
