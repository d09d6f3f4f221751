r"""Names all constants to which a configuration gives no value, and proposes values. TLC names only the first.

The proposals are guesses from how the text uses a constant: `N = 2` after `1..N`, `Ids = {i1, i2}` after `\in Ids`.
"""

import re
from itertools import pairwise
from pathlib import Path

from precede.checker.support.progress import join_with_and
from ..common.config_file import ConfigFile
from .workspace import Workspace

# How a specification uses a constant tells its type. {0} stands for its name.
AS_OPERATOR = r"\b{0}\s*\(\s*_"
AS_FUNCTION = r"\b{0}(?:\[|\.[A-Za-z])|\bDOMAIN\s+{0}\b|\b{0}\s*\\in\s*(?:\[|Seq\b)"
AS_BOOLEAN = r"\b{0}\s*\\in\s+BOOLEAN|\bIF\s+{0}\s+THEN|~\s*{0}\b"
AS_NUMBER = (
    r"\b{0}\s*(?:\\in\s+(?:Nat|Int)\b|[-+*%](?![->])|[<>](?![<>-])|=<|\\[lg]eq)"
    r"|(?:\.\.|(?<!-)[-+*%]|(?<![-<>|:=])[<>]=?|=<|\\[lg]eq)\s*{0}\b"
)
AS_SET = (
    r"(?:\\(?:in|notin|cup|union|cap|intersect|subseteq|X|times)|SUBSET|\[\s*\w+\s*->|Cardinality\(|Permutations\(|Seq\()"
    r"\s*{0}\b|\b{0}\s*(?:\\(?:cup|union|cap|intersect|subseteq|X|times)\b|\\\s)|\[\s*{0}\s*->|[\[,]\s*\w+\s*:\s*{0}\s*[,\]]"
)


def list_missing_constants(config: ConfigFile, workspace: Workspace) -> list[str]:
    """Return the declared constants that a configuration neither sets nor overrides."""
    assigned = {name for name, following in pairwise(config.names("CONSTANT")) if following in ("=", "<-", "(")}
    return [name for name in workspace.list_constants() if name not in assigned]


def explain_missing_constants(file: Path | None, config: ConfigFile, workspace: Workspace) -> str:
    """Return the error for missing constants. It ends in the text of a configuration, which may stand on one line."""
    missing = list_missing_constants(config, workspace)
    subject = f"the constants {join_with_and(missing)} have" if missing[1:] else f"the constant {missing[0]} has"
    settings = [_propose_setting(name, workspace) for name in missing]
    parts = ["CONSTANTS", *settings]
    if file is None:
        place = workspace.locate(workspace.root)
        advice = f"start {workspace.root}.cfg from"
        parts[:0] = [f"{word} {name}" for word in ("SPECIFICATION", "INIT", "NEXT") for name in config.names(word)]
    else:
        place = str(file)
        advice = "add"
    # A guess such as `Op <- MCOp` names a definition that the user has yet to write.
    undefined = [setting.partition(" <- ")[2] for setting in settings if " <- " in setting]
    if undefined:
        advice = f"define {join_with_and(undefined)} in the module and {advice}"
    option = f"--constant {missing[0]}=VALUE" + (" and so on" if missing[1:] else "")
    return f"{place}: {subject} no value. Give {option}, or {advice} these guesses: {' '.join(parts)}"


def _propose_setting(name: str, workspace: Workspace) -> str:
    """Return an entry for the configuration. A value that it cannot hold needs a definition, by custom MC<name>."""

    def is_used(pattern: str) -> bool:
        return workspace.mentions(pattern.replace("{0}", re.escape(name)))

    if is_used(AS_OPERATOR) or is_used(AS_FUNCTION):
        return f"{name} <- MC{name}"
    if is_used(AS_BOOLEAN):
        return f"{name} = TRUE"
    if is_used(AS_NUMBER):
        return f"{name} = 2"
    if not is_used(AS_SET):
        return f"{name} = {name}"  # a model value, which equals only itself
    if "quorum" in name.lower():  # a set of sets of processes
        return f"{name} <- MC{name}"
    others = [other for other in workspace.list_constants() if other != name and other[0].lower() == name[0].lower()]
    prefix = name.lower() if others else name[0].lower()
    return f"{name} = {{{prefix}1, {prefix}2}}"
