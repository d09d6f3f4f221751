"""Offer commands for the files and lines that were not read: first to read them if possible, then to exclude them."""

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from precede.checker.spark.remote_files import LogPath, RemoteFolder
from precede.checker.support.errors import EnvironmentProblem
from ..readings import format_readings
from ..tables import DELIVER, OTHER, list_some, shorten
from . import encodings
from .detection import LogFormat, ReadOptions
from .read_stats import LogSurvey, Suspect
from .text_fields import scan_line
from .vocabulary import Vocabulary

Options = dict[str, dict[str, Any]]
"""The changes of the user's options for each condition, as in `readings.Choice`."""
_LITERAL_WORD = re.compile(r"(?<![\\\w<\[-])[A-Za-z]{2,}:? ")


def list_unread_options(survey: LogSurvey, given: Sequence[LogPath | RemoteFolder] = ()) -> Options:
    """Return the options that settle what was not read. `given` has the paths that the user has named."""
    suspects, words = [one for stats in survey.stats for one in stats.list_suspects()], survey.options.words
    having = next((stats for stats in survey.stats if stats.list_suspects()), None)
    options = _offer_to_read(suspects[0], having.log.form, survey.options) if having else {}
    conditions = []
    changes: dict[str, Any] = {}
    if suspects and all(one.word for one in suspects):
        conditions.append(f"lines such as `{suspects[0].text}` are no records")
        changes["other"] = _add_words(words, OTHER, suspects)
    unread = survey.list_unread_files()
    if remaining := _leave_out(unread, [log.place for log in survey.logs], given):
        names = list_some(list(dict.fromkeys(path.name for path in unread)), 3)
        quote = _quote_first_line(unread[0], survey.options.encoding)
        conditions.append(f"{names} {'are no logs' if unread[1:] else 'is no log'}{quote}")
        changes["logs"] = remaining
    return options | ({" and ".join(conditions): changes} if changes else {})


def offer_without_stray_files(survey: LogSurvey, readings: Sequence[dict[str, str]]) -> list[str]:
    """Return a reason with the last of the `readings`, if that only leaves out files that lie beside the logs."""
    unread, read = survey.list_unread_files(), [stats for stats in survey.stats if stats.messages]
    strays = survey.options.without_records | {log.path for log in survey.logs if log.inside}
    has_other_doubts = not strays.issuperset(unread) or any(any(one.list_incomplete_reasons()) for one in read)
    if has_other_doubts or not (unread and read and readings):
        return []
    return [f"not every file was read; {format_readings(readings)[-1]}"]


def _add_words(words: Vocabulary, kind: int, suspects: Sequence[Suspect]) -> tuple[str]:
    """Return the value of --deliver or --other with the words of the suspects."""
    given = [word for word in words.custom if words.custom[word] == kind]
    return (",".join(dict.fromkeys([*given, *(one.word for one in suspects)])),)


def _offer_to_read(suspect: Suspect, form: LogFormat, reading: ReadOptions) -> Options:
    """Return the options under which a suspect is a record, if only one word or name prevents that."""
    words, shape = reading.words, form.layout.shape
    changes: dict[str, Any] = {}
    if reading.parser:
        expression = _LITERAL_WORD.sub(".*?", reading.parser[0], count=1)
        with suppress(re.error):
            changes = {"parser": expression} if re.search(expression, suspect.text, re.ASCII) else {}
    elif words.sought and scan_line((0, suspect.text), words).find(words.sought[0]):
        if words.selects_lines and suspect.word and suspect.word not in words.custom:
            changes = {"deliver": _add_words(words, DELIVER, [suspect]), "field": "text="}
    elif words.sought and shape and (alias := shape.find_alias(suspect.text)):
        changes = {"sequence": "|".join([reading.fields["sequence"], *words.aliases, alias])}
        changes |= {"field": "text="} if form.text else {}
    return {f"lines such as `{suspect.text}` are records": changes} if changes else {}


def _quote_first_line(path: LogPath, encoding: str) -> str:
    with suppress(EnvironmentProblem, OSError):
        head = next(encodings.read_chunks(path, encoding, size=1000), "") if path.is_file() else ""
        if line := head.strip().partition("\n")[0]:
            return f" ({path.name} begins with `{shorten(line)}`)"
    return ""


def _leave_out(
    unread: Collection[LogPath], logs: Sequence[object], given: Sequence[LogPath | RemoteFolder]
) -> tuple[str, ...]:
    """Return the paths that name all local `logs` but the `unread` ones; none if that is impossible or needless."""
    if not unread or not all(isinstance(path, Path) for path in given):
        return ()
    avoided = {folder for path in unread if isinstance(path, Path) for folder in path.parents}
    files = [path for path in logs if isinstance(path, Path) and path not in unread]
    return tuple(dict.fromkeys(str(one) for root in given for one in _cover(Path(str(root)), files, avoided)))


def _cover(root: Path, files: Sequence[Path], avoided: Collection[Path]) -> Iterator[Path]:
    """Yield, for each file below `root`, the outermost folder around it that is not `avoided`, or else the file."""
    for file in sorted(file for file in files if file.is_relative_to(root)):
        yield next(one for one in (*reversed(file.parents), file) if one.is_relative_to(root) and one not in avoided)
