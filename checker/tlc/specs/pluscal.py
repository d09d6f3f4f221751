"""Translates PlusCal algorithms that have no translation, or one that differs from the algorithm.

PlusCal is a pseudo-code that stands in a comment of a TLA+ module. A translator writes its TLA+ below that comment, and
TLC checks only this translation. To see whether that is up to date, the algorithm is translated again, and the syntax
trees of both translations are compared.

The checksums in BEGIN TRANSLATION do not serve: many files have none, they depend on the translator's version, and that
of a `--fair algorithm` is always the same.
"""

import hashlib
import os
import re
from collections.abc import Hashable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from precede.checker.support.errors import EnvironmentProblem, SpecificationError
from precede.checker.support.files import write_bytes
from precede.checker.support.java import find_download_folder
from .pluscal_map import ALGORITHM, ASSERTION_PLACE, MAPPING_PROGRAM, TRANSLATION, AlgorithmMap
from .pluscal_names import repair_return_labels, require_clear_names
from .spec_tools import Tools
from .syntax_tree import CONJUNCTIONS, DISJUNCTIONS, Level, Node, parse_module
from .workspace import Module, Workspace, read_tla_file

FAIRNESS = "the fairness of Spec"
MAX_CAUSE = 300
MAPPING_CLASS = "PrecedeMapping.class"
DIGEST_LENGTH = 16


class Divergence(NamedTuple):
    """The translation in a `file` may not be that of its algorithm. `cause` says where they differ.

    `is_only_fairness` says that only the fairness conditions differ, which matter for liveness alone. `renewed` is
    the module's text with a new translation; None if there is none, or the old one may be meant.
    """

    file: str
    cause: str
    is_only_fairness: bool = False
    renewed: str | None = None

    @property
    def warning(self) -> str:
        """The note for the user, with the remedies."""
        text = f"the translation in {self.file} differs from its PlusCal algorithm ({self.cause}): translate it again"
        if self.is_only_fairness:
            text += "; or, if the translator had an option such as -wf, write (* PlusCal options (wf) *) in the file"
        return f"{text}; or, if it was edited by hand, remove the line BEGIN TRANSLATION"


class OutdatedTranslations(Exception):
    """The check must begin again, with the new `texts` of these modules."""

    def __init__(self, texts: dict[str, str]) -> None:
        super().__init__()
        self.texts = texts

    def renew(self, workspace: Workspace) -> None:
        """Put the new translations into a workspace that has just been read."""
        for name, text in self.texts.items():
            workspace.modules[name].set_translation(text)


def require_current_translations(divergences: list[Divergence]) -> None:
    """Raise OutdatedTranslations if a translation is to be replaced."""
    texts = {Path(one.file).stem: one.renewed for one in divergences if one.renewed}
    if texts:
        raise OutdatedTranslations(texts)


def translate_missing(tools: Tools, workspace: Workspace) -> list[str]:
    """Translate each algorithm that has no translation, and return the names of those files. Map all translations.

    Raises SpecificationError for a mistake in an algorithm.
    """
    for module in workspace.modules.values():
        require_clear_names(module)
    modules = [module for module in workspace.modules.values() if module.lacks_translation]
    for module in modules:
        module.set_translation(_translate(tools, workspace, module))
    for module in workspace.modules.values():
        start, translation = ALGORITHM.search(module.text), TRANSLATION.search(module.text)
        if start and translation and start.start() < translation.start():
            run_mapping = partial(_run_mapping, tools, workspace, module.path.name, module.text)
            module.algorithm = AlgorithmMap(module.text, run_mapping)
    return [module.path.name for module in modules]


def _run_mapping(tools: Tools, workspace: Workspace, file: str, text: str) -> str:
    try:
        scratch = workspace.copy()
        (scratch.folder / file).write_text(text.expandtabs(), encoding="utf-8")
        classes = _compile_mapping(tools, scratch)
        return tools.run_tool(scratch, "PrecedeMapping", [file], classes).stdout
    except EnvironmentProblem, OSError:  # the labels still lead to the algorithm
        return ""


def _compile_mapping(tools: Tools, scratch: Workspace) -> Path:
    """Return a folder with the class of `MAPPING_PROGRAM`. To compile it takes longer than TLC, so it is cached."""
    digest = hashlib.sha256(ascii((MAPPING_PROGRAM, os.path.realpath(tools.java), tools.run.jar.version)).encode())
    downloads = find_download_folder()
    cached = downloads and downloads.with_name("pluscal") / digest.hexdigest()[:DIGEST_LENGTH]
    if cached and os.path.isfile(cached / MAPPING_CLASS):
        return cached
    (scratch.folder / "PrecedeMapping.java").write_text(MAPPING_PROGRAM, encoding="utf-8")
    tools.run_tool(
        scratch, "com.sun.tools.javac.Main", ["-proc:none", "-cp", str(tools.run.jar.path), "PrecedeMapping.java"]
    )
    compiled = (scratch.folder / MAPPING_CLASS).read_bytes()
    if cached:
        with suppress(EnvironmentProblem, OSError):
            cached.mkdir(parents=True, exist_ok=True)
            write_bytes(cached / MAPPING_CLASS, compiled)
    return scratch.folder


def find_divergences(tools: Tools, workspace: Workspace) -> list[Divergence]:
    """Compare each translation in the user's files with a new one of its algorithm."""
    found = [
        _compare_translations(tools, workspace, name)
        for name, module in workspace.modules.items()
        if ALGORITHM.search(module.text) and TRANSLATION.search(module.text) and not module.translation
    ]
    return [divergence for divergence in found if divergence]


def _translate(tools: Tools, workspace: Workspace, module: Module, *options: str) -> str:
    """Return the text of a module with a new translation of its algorithm."""
    file = workspace.folder / module.path.name
    file.write_text(module.text, encoding="utf-8")
    done = tools.run_tool(workspace, "pcal.trans", ["-nocfg", *options, file.name])
    if done.returncode:
        cause = " ".join((done.stdout + done.stderr).rpartition("error:")[2].split()).removeprefix("-- ")
        line = re.search(r"line (\d+)", cause)
        place = f"{module.path}:{line[1]}" if line else module.path
        raise SpecificationError(f"{place}: PlusCal: {cause[:MAX_CAUSE]}")
    return repair_return_labels(read_tla_file(file))


def _compare_translations(tools: Tools, workspace: Workspace, name: str) -> Divergence | None:
    module, renewed = workspace.modules[name], workspace.copy()
    file = module.path.name
    try:
        # -label adds missing labels, as the author's translator may have done; it changes nothing if none is missing.
        text = _translate(tools, renewed, module, "-label")
    except SpecificationError as error:
        return Divergence(file, f"this translator refuses it: {error}")
    if _extract_translation(text) == _extract_translation(module.text):
        return None
    renewed.modules[name].text = text
    old, new = (_read_definitions(tools, version, name) for version in (workspace, renewed))
    if new is None:
        return Divergence(file, "the module cannot be parsed with a new translation")
    if old is None:  # the rest of the module uses something that the algorithm has gained
        return Divergence(file, "the module cannot be parsed with it", renewed=text)
    # A definition that only the old translation has is harmless: a definition that uses it differs too.
    changed = [defined for defined in new if old.get(defined) != new[defined]]
    if not changed:
        return None
    # Fairness that the algorithm does not state may come from an option of the translator, which a new one would lose.
    may_be_option = bool(old.get(FAIRNESS)) and not new.get(FAIRNESS)
    return Divergence(file, f"in {changed[0]}", changed == [FAIRNESS], None if may_be_option else text)


def _extract_translation(text: str) -> str:
    found = TRANSLATION.search(text)
    return ASSERTION_PLACE.sub("", found[1]) if found else ""


def _read_definitions(tools: Tools, workspace: Workspace, module: str) -> dict[str, Hashable] | None:
    """Return the normal form of each definition in a module's translation, in the order of the text.

    The key `FAIRNESS` has the fairness conditions of Spec, and "Spec" the rest of it.
    """
    text = workspace.modules[module].text
    translation, tree = TRANSLATION.search(text), parse_module(tools, workspace, module)
    if translation is None or tree is None:
        return None
    first, last = (text.count("\n", 0, offset) + 1 for offset in translation.span())
    forms: dict[str, Hashable] = {}
    for name, definition in sorted(tree.definitions.items(), key=lambda item: item[1].span):
        span = definition.span
        if span.module != module or not first <= span.line <= last or name == "Terminating":
            continue
        if name == "Spec":
            conjuncts = definition.body.flatten(CONJUNCTIONS)
            fairness = [one for one in conjuncts if one.level == Level.TEMPORAL and one.builtin != "[]"]
            forms[name] = tuple(_normalize(part) for part in conjuncts if part not in fairness)
            forms[FAIRNESS] = tuple(_normalize(part) for part in fairness)
        elif name == "vars":  # newer translators put pc first
            forms[name] = frozenset(_normalize(part) for part in definition.body.operands)
        else:
            forms[name] = _normalize(definition)
    return forms


def _normalize(node: Node) -> Hashable:
    """Return a node as nested tuples, without what depends on its layout or on the version of the translator."""
    builtin, operator = node.builtin, node.operator
    for junction in (CONJUNCTIONS, DISJUNCTIONS):
        if builtin in junction:
            parts = tuple(_normalize(part) for part in node.flatten(junction))
            return parts[0] if len(parts) == 1 else (junction, parts)
    if unchanged := _list_unchanged(node):
        return "UNCHANGED", frozenset(_normalize(variable) for variable in unchanged)
    if operator is not None and operator.name == "Terminating":  # older translators write it out in Next
        return _normalize(operator.body)
    if node.tag == "StringValue":
        return ASSERTION_PLACE.sub("", node.text or "")
    if node.tag == "opDefs":  # those of a LET, which are not among the module's definitions
        return tuple(_normalize(definition) for definition in node.follow("*"))
    if node.find("UID") is not None:
        return "symbol", node.target.name
    children = [child for child in node if child.tag not in ("location", "level", "pre-comments", "leibniz")]
    return node.tag, (node.text or "").strip(), tuple(_normalize(child) for child in children)


def _list_unchanged(node: Node) -> list[Node]:
    """Return the variables of `UNCHANGED <<x, y>>`, or of `x' = x`, which translators write in different places."""
    builtin, operands = node.builtin, node.operands
    if builtin == "UNCHANGED":
        return operands[0].flatten(("$Tuple",))
    if builtin == "=" and operands[0].builtin == "'":
        primed, value = operands[0].operands[0], operands[1]
        if _normalize(primed) == _normalize(value):
            return [value]
    return []
