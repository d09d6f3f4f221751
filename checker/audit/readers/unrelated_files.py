"""Leave out the text files that have no events, and mention nothing of the log, such as `gc.log` beside `app.log`.

For sends and deliveries, a file is searched for the ids of their messages, and with --sequence for the field's name.
An unread file that does mention one may have the missing events, so it keeps the audit incomplete.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.spark.remote_files import LogPath, RemoteFolder
from precede.checker.support.errors import EnvironmentProblem
from ..distributed.datasets import restore_columns
from ..tables import DELIVER, EVENTS, RECEIVE, SEND, list_some
from . import encodings, parquet_logs
from .folders import PART_NAME, find_table
from .rotation import name_series
from .sequence_fields import split_compound
from .sources import Log, ReadOptions

MAX_SEARCHED_SIZE = 32 * 2**20
"""The most characters that are searched, in all files together. On Spark, every task gets them."""
MAX_CANDIDATES = 200
"""If a file has all the words of more ids, it counts as mentioning one."""
_SEPARATOR = r"[^\pL\pN]+"


def read_texts(paths: Iterable[LogPath], logs: Sequence[Log]) -> dict[LogPath, str]:
    """Return the text of each file that may be unrelated to `logs`.

    Another period of one of them, or a part of a table, has ids of its own, and so is never unrelated.
    """
    series = {name_series(log) for log in logs}
    tables = {log.table for log in logs}
    texts, room = {}, MAX_SEARCHED_SIZE
    for path in paths if logs else ():
        if PART_NAME.match(path.name) or find_table(path).table in tables:
            continue
        if name_series(replace(logs[0], path=path, original=None, table=None)) in series:
            continue
        if (text := _read_text(path, room)) is not None:
            texts[path], room = text, room - len(text)
    return texts


def _read_text(path: LogPath, limit: int) -> str | None:
    """Return the text of a file; None if it is damaged, binary, or longer than `limit`."""
    with suppress(EnvironmentProblem, OSError):
        if path.is_file() and not parquet_logs.is_parquet(path):
            text = ""
            for chunk in encodings.read_chunks(path):
                text += chunk
                if len(text) > limit or "\0" in chunk:
                    return None
            return encodings.ANSI_COLOUR.sub(" ", text)
    return None


def _split_words(texts: pa.Array) -> pa.Array:
    return pc.split_pattern_regex(pc.utf8_lower(texts), _SEPARATOR)


class IdSearch:
    """Searches texts for the ids of messages, in any case and with any punctuation between their words."""

    def __init__(self, texts: Iterable[str]) -> None:
        self._texts = []
        for text in texts:
            words = _split_words(pa.array([text]))
            spelled = pc.binary_join(words, " ")[0].as_py()
            numbers = pa.array(re.findall(r"\d+", spelled), pa.string())  # the id 17 may be written as msg17
            self._texts.append((spelled, pc.unique(pa.concat_arrays([words.flatten(), numbers, pa.array([""])]))))

    def __call__(self, block: pa.Table) -> pa.Table:
        """Return a row for each `text`, by its index, that says if it `mentions` an id; none if a block has no ids."""
        events = restore_columns(block, EVENTS)
        messages = events["message"].filter(np.isin(events["kind"].to_numpy(), (SEND, RECEIVE, DELIVER)))
        ids = _split_words(pc.unique(messages).drop_null().cast(pa.string()))
        mentions = [_mentions(spelled, known, ids) for spelled, known in self._texts] if len(ids) else []
        return pa.table({"text": np.arange(len(mentions)), "mentions": pa.array(mentions, pa.bool_())})


def _mentions(spelled: str, known: pa.Array, ids: pa.Array) -> bool:
    """Return whether a text has the words of some id in a row. Few ids have only words that are `known` in it."""
    is_unknown = pc.invert(pc.is_in(ids.flatten(), known))
    is_candidate = np.ones(len(ids), bool)
    is_candidate[pc.list_parent_indices(ids).filter(is_unknown).to_numpy()] = False
    candidates = pc.binary_join(ids.filter(is_candidate), " ")
    return len(candidates) > MAX_CANDIDATES or any(one.strip() in spelled for one in candidates.to_pylist())


def find_unmentioning(texts: Mapping[LogPath, str], inspect: Callable[[IdSearch], list[pa.Table]]) -> list[LogPath]:
    """Return the files that mention no id; none if the log has no ids. `inspect` applies a search to its blocks."""
    rows = [row for table in inspect(IdSearch(texts.values())) for row in table.to_pylist()] if texts else []
    silent = {row["text"] for row in rows} - {row["text"] for row in rows if row["mentions"]}
    return [path for index, path in enumerate(texts) if index in silent]


def drop_files_without_sequence(logs: Sequence[Log], reading: ReadOptions) -> list[Log]:
    """With --sequence: leave out the files that lack the field's name, and return the other logs, renumbered."""
    lacking = [log.path for log in logs if log.form.layout.missing and not log.table]
    texts = read_texts([*reading.unreadable, *lacking], [log for log in logs if not log.form.layout.missing])
    name = _fold(split_compound(reading.fields["sequence"])[-1].rpartition(".")[2])
    unrelated = [path for path, text in texts.items() if name not in _fold(text)]
    leave_out(unrelated, reading)
    kept = (log for log in logs if log.path not in unrelated)
    return [replace(log, number=number) for number, log in enumerate(kept)]


def _fold(text: str) -> str:
    return re.sub(r"[\W_]", "", text.lower())


def leave_out(paths: Iterable[LogPath], reading: ReadOptions) -> None:
    """Record that these files are unrelated, in place of the doubt about each."""
    for path in paths:
        if doubt := reading.unreadable.pop(path, None):
            reading.doubts.remove(doubt)
        reading.left_out.add(path)
        reading.unrelated.append(reading.name(path))
        reading.notes.append(f"left out: {reading.name(path)}: no events, and {_describe_lack(reading)}")


def _describe_lack(reading: ReadOptions) -> str:
    sequence = reading.fields.get("sequence")
    return f"no `{sequence}`" if sequence else "no id of the log"


def describe_unrelated(reading: ReadOptions) -> list[str]:
    """Return the restriction of a verdict that names the files which were left out."""
    if not reading.unrelated:
        return []
    names = list_some(list(dict.fromkeys(Path(name).name for name in reading.unrelated)), 5)
    return [f"left out, with {_describe_lack(reading)}: {names}"]


def offer_to_leave_out(
    unread: Collection[LogPath],
    logs: Sequence[Log],
    given: Sequence[LogPath | RemoteFolder],
    restate: Callable[..., str],
) -> list[dict[str, str]]:
    """Return the entry of the JSON field `readings` whose command lacks the `unread` files, if some logs remain."""
    files = [log.path for log in logs if log.path not in unread]
    if not (unread and files) or not all(isinstance(path, Path) for path in given):
        return []
    avoided = {folder for path in unread if isinstance(path, Path) for folder in path.parents}
    paths = [path for path in files if isinstance(path, Path)]
    remaining = dict.fromkeys(str(one) for root in given for one in _cover(Path(str(root)), paths, avoided))
    names = list_some(list(dict.fromkeys(path.name for path in unread)), 3)
    condition = f"{names} {'are no logs' if len(unread) > 1 else 'is no log'}"
    return [{"condition": condition, "command": restate(logs=tuple(remaining))}]


def _cover(root: Path, files: Sequence[Path], avoided: Collection[Path]) -> Iterator[Path]:
    """Yield, for each file below `root`, the outermost folder around it that is not `avoided`, or else the file."""
    for file in sorted(file for file in files if file.is_relative_to(root)):
        yield next(one for one in (*reversed(file.parents), file) if one.is_relative_to(root) and one not in avoided)
