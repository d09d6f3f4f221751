"""Follows the inputs and answers of a Python program, and sets its clock and its random numbers for each input.

This module is loaded into the program's process, and sits between it and its standard input and output. precede ends
each input with a virtual time, and `init` also with a seed. These fields are removed, and applied through
`precede_virtual`. What the program did with them is reported in *remarks*: extra lines before its answer.

    precede writes      {"type":"timer","time":1800000060001}
    the program reads   {"type":"timer"}, and calls time.time(), which gives about 1800000060.001
    precede reads       #precede clock
                        and then the program's answer

A *step* lasts from one answer to the next: the program may read many inputs ahead, so the time of an input takes effect
only when the one before it is answered. *Bulk mode* does without that, for speed. It reports only whether the clock or
random numbers were used at all. In its variant for *reading states*, the program gets one line at a time, and the line
`STATE_REQUEST` is answered here, with a digest of the program's state (`precede_state`).

Threads and the timers of asyncio run in real time here; they are only reported.
"""

from __future__ import annotations

import _thread
import atexit
import io
import os
import select
import sys
import time
from _collections import deque

import precede_virtual as virtual

STEP_NS = 10_000_000
"""How long an input without a "time" takes."""
STATE_REQUEST = b"#state"
THREADS = "warning the program starts threads, whose order was not controlled"
REAL_TIMERS = 'incomplete the program sets real timers, which never fired in the search; answer with "timer" instead'
OTHER_LOOP = "incomplete the program runs an event loop whose timers precede cannot see; use that of asyncio"
_INIT, _SEED, _TIME, _JUMP = b'{"type":"init"', b',"seed":', b',"time":', b',"jump":true}'

_read, _write, _sleep = os.read, os.write, time.sleep
_lock = _thread.RLock()
_unanswered: deque[tuple] = deque()
"""(seed, time) of each input that the program has read but not answered. The first one is in effect."""
_reported: set[str] = set()
"""The remarks that precede has got already. Only "clock" is repeated, for each step that reads the clock."""
_unfinished_input = _unfinished_output = b""  # lines
_ready_input = b""  # without stamps, for the program to read
_main_thread = _thread.get_ident()
_is_quiet = os.environ.get("PRECEDE_CONTROL") == "on"  # the user runs the program, and wants no remarks
_reads_states = os.environ.get("PRECEDE_BULK") == "states"
_is_bulk = _reads_states or os.environ.get("PRECEDE_BULK") == "on"
"""Whether precede only wants to know if the clock or random numbers are used at all, and not in which step."""
_held_output: list[bytes] = []  # in bulk mode
_owed_answers = 0  # in bulk mode, in place of `_unanswered`
_queued_lines: deque[bytes] = deque()
"""When states are read: the lines that have arrived, and that the program has not been given yet."""
_native_timers: list = []
"""For each timer of uvloop, a function that says whether it is pending."""

if _reads_states:
    import precede_state


def _take_number(line: bytes, key: bytes) -> tuple[bytes, int | None]:
    """Return a line without its last field, and that number, if the field has this key; else the line and None."""
    head, found, tail = line.rpartition(key)
    return (head + b"}", int(tail[:-1])) if found and tail[:-1].isdigit() else (line, None)


def _derive_seed(line: bytes) -> int:
    """Return the seed for an `init` that has none. The line names the process."""
    return int.from_bytes(line, "little") % 1_000_000_007


def _accept_input(line: bytes) -> bytes:
    """Note the seed and the time of an input, and return it without them."""
    line, milliseconds = _take_number(line, _TIME)
    seed = None
    if line.startswith(_INIT):
        line, seed = _take_number(line, _SEED)
        seed = seed or _derive_seed(line)
        milliseconds = milliseconds or virtual.EPOCH_NS // 10**6
    elif line.endswith(_JUMP):
        line = line[: -len(_JUMP)] + b"}"
    with _lock:
        _unanswered.append((seed, milliseconds))
        if len(_unanswered) == 1:
            _begin_step(seed, milliseconds)
    return line + b"\n"


def _accept_in_bulk(lines: list[bytes]) -> bytes:
    """Return the inputs without their seeds and times. Only the very first ones take effect."""
    global _is_bulk, _owed_answers
    if lines and "controlled" not in virtual.remarks:  # the first `init` adds that remark
        _is_bulk = "asyncio" not in sys.modules  # its timers must be looked for after each step
        if not _is_bulk:
            return b"".join(map(_accept_input, lines))
        _begin_step(seed=1, milliseconds=virtual.EPOCH_NS // 10**6)
        atexit.register(_release_output)  # so precede sees at which input the program has ended
    _owed_answers += len(lines)
    heads = [line[: line.rindex(_SEED if line.startswith(_INIT) else _TIME)] for line in lines]
    return b"}\n".join([*heads, b""])


def _begin_step(seed: int | None, milliseconds: int | None) -> None:
    """Set the clock for the next input. One with a seed is `init`, which also restarts the random numbers."""
    virtual.reads = 0
    virtual.remarks.discard("clock")
    if seed is None:
        virtual.now = max(virtual.now + 1000, milliseconds * 10**6) if milliseconds else virtual.now + STEP_NS
        return
    if "controlled" not in _reported:
        os.environ["PRECEDE_CONTROL"] = "off"  # its children may inherit the pipes, but are not the program
        virtual.remarks.add("controlled")
    virtual.reseed(seed)
    virtual.now = milliseconds * 10**6


def start_process(line: bytes) -> None:
    """Begin as after the input `line`, an `init`. The runner of replicas plays several processes for one input."""
    _begin_step(_derive_seed(line), virtual.EPOCH_NS // 10**6)


def save_process() -> tuple:
    """Return the clock and the random numbers of the process that is being played."""
    return virtual.now, virtual.save_random()


def resume_process(saved: tuple, jump: int) -> None:
    """Begin the next step of a saved process, after its clock has jumped by `jump` milliseconds."""
    virtual.now, random_states = saved
    virtual.restore_random(random_states)
    virtual.now += STEP_NS + jump * 10**6
    virtual.reads = 0


def _read_input(size: int) -> bytes:
    """Return the complete inputs that have arrived, at most `size` bytes of them."""
    global _unfinished_input, _ready_input
    while not _ready_input:
        data = _read(0, max(1, size - len(_unfinished_input)))
        if not data:
            data, _unfinished_input = _unfinished_input, b""
            return data
        *lines, _unfinished_input = (_unfinished_input + data).split(b"\n")
        _ready_input = _accept_in_bulk(lines) if _is_bulk else b"".join(map(_accept_input, lines))
    data, _ready_input = _ready_input[:size], _ready_input[size:]
    return data


def _read_one_input(size: int) -> bytes:
    """Return at most one input, so that no buffer holds another. First answer the requests for the state before it."""
    global _unfinished_input, _ready_input
    while not _ready_input:
        if not _queued_lines:
            _release_output()
            if not (data := _read(0, 1 << 16)):
                return b""
            *lines, _unfinished_input = (_unfinished_input + data).split(b"\n")
            _queued_lines.extend(lines)
        elif (line := _queued_lines.popleft()) == STATE_REQUEST:
            _held_output.append(_describe_state(sys._getframe(1).f_back).encode(errors="replace") + b"\n")
        else:
            _ready_input = _accept_in_bulk([line])
    data, _ready_input = _ready_input[:size], _ready_input[size:]
    return data


def _describe_state(frame) -> str:
    """Return the answer to `STATE_REQUEST`: "#state" and the digest, or "#opaque" and why there is none."""
    try:
        is_answered = _is_bulk and not _owed_answers
        sys.__stdout__.flush()  # whole lines that it was holding back come before this answer, which precede notices
        if not is_answered or _unfinished_output:
            return "\n#opaque does not write exactly one answer before it reads the next input"
        return f"#state {precede_state.digest_state(frame)}"
    except precede_state.Opaque as reason:
        return f"#opaque {reason}"
    except Exception as error:  # such as a structure that is nested too deeply
        return f"#opaque has a state on which precede failed with {type(error).__name__}"


def _is_last_step_of_run() -> bool:
    """Return whether no further input has been read, or the next one has a seed and so starts another run."""
    if len(_unanswered) == 1:
        return True
    next_seed, _ = _unanswered[1]
    return bool(next_seed)


def _end_step() -> bytes:
    """Return the remarks on the step that has just been answered, and begin the next one."""
    if "random" not in _reported and _is_last_step_of_run():
        virtual.note_random_use()
    loop = sys.modules["asyncio"]._get_running_loop() if hasattr(sys.modules.get("asyncio"), "run") else None
    _native_timers[:] = [is_pending for is_pending in _native_timers if is_pending()]
    if _native_timers or any(not timer.cancelled() for timer in getattr(loop, "_scheduled", ())):
        virtual.remarks.add(REAL_TIMERS)
    if loop and not hasattr(loop, "_scheduled") and type(loop).__module__ != "uvloop":
        virtual.remarks.add(OTHER_LOOP)
    new = virtual.remarks - _reported
    _reported.update(new - {"clock"})
    _unanswered.popleft()
    if _unanswered:
        _begin_step(*_unanswered[0])
    return b"" if _is_quiet else "".join([f"#precede {remark}\n" for remark in new]).encode()


def _write_output(data: bytes) -> int:
    """Write each complete line, after the remarks on it."""
    global _unfinished_output
    with _lock:
        *lines, _unfinished_output = (_unfinished_output + bytes(data)).split(b"\n")
        text = b"".join([(_end_step() if _unanswered and line.strip() else b"") + line + b"\n" for line in lines])
        if len(_unfinished_output) > 100_000:  # too long for an answer, which precede will say
            text, _unfinished_output = text + _unfinished_output, b""
        _write_all(text)
    return len(data)


def _write_in_bulk(data: bytes) -> int:
    """Hold output back until all inputs that were read are answered; then write it, after the remarks on it."""
    global _owed_answers, _unfinished_output
    if not _is_bulk:
        return _write_output(data)
    _held_output.append(data := bytes(data))
    if _reads_states:
        _unfinished_output = (_unfinished_output + data).rpartition(b"\n")[2]
    _owed_answers -= data.count(b"\n")
    if (_owed_answers <= 0 and not _queued_lines) or len(_held_output) > 10_000:
        _release_output()
    return len(data)


def _release_output() -> None:
    """In bulk mode, write the new remarks and then the output that was held back."""
    global _owed_answers
    text, _owed_answers = b"".join(_held_output), max(_owed_answers, 0)
    _held_output.clear()
    virtual.note_random_use()
    if "asyncio" in sys.modules:
        virtual.remarks.add("asyncio")
    new = virtual.remarks - _reported
    _reported.update(new)
    _write_all("".join([f"#precede {remark}\n" for remark in new]).encode() + text)


def _write_all(text: bytes) -> None:
    while text:
        try:
            text = text[_write(1, text) :]
        except BlockingIOError:
            _sleep(0.001)


class _Output(io.RawIOBase):
    name, mode = "<stdout>", "wb"

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 1

    write = staticmethod(_write_in_bulk if _is_bulk else _write_output)


def _pass_time(seconds: float) -> None:
    """Stand in for `time.sleep`. In the main thread it moves the virtual clock too; in another it is a real timer."""
    if _thread.get_ident() == _main_thread:
        virtual.now += int(seconds * 1e9)
    else:
        virtual.remarks.add(REAL_TIMERS)
    _sleep(seconds)


def _watch_threads(threading) -> None:
    def start(self) -> None:
        virtual.remarks.add(REAL_TIMERS if isinstance(self, threading.Timer) else THREADS)
        real_start(self)

    def wait(self, timeout: float | None = None) -> bool:
        if timeout and (_thread.get_ident() != _main_thread or not _unanswered):
            virtual.remarks.add(REAL_TIMERS)
        return real_wait(self, timeout)

    real_start = virtual.patch(threading.Thread, "start", start)
    real_wait = virtual.patch(threading.Condition, "wait", wait)


def _watch_select() -> None:
    def wait(reading, writing, exceptional, timeout: float | None = None):
        if timeout and any(_is_input(file) for file in reading):
            virtual.remarks.add(REAL_TIMERS)
        return real(reading, writing, exceptional, timeout)

    real = virtual.patch(select, "select", virtual.Function(wait))


def _watch_selectors(selectors) -> None:
    def wait(self, timeout: float | None = None):
        if timeout and virtual.caller() != "asyncio" and 0 in self.get_map():  # `_end_step` sees the timers of asyncio
            virtual.remarks.add(REAL_TIMERS)
        return real(self, timeout)

    real = virtual.patch(selectors.DefaultSelector, "select", wait)


def _is_input(file) -> bool:
    return (file if isinstance(file, int) else file.fileno()) == 0


def install() -> None:
    """Take over the clocks, the random numbers, and the standard input and output."""
    virtual.real_time_callers |= virtual.SCHEDULERS
    virtual.install()
    virtual.replace_input(_read_one_input if _reads_states else _read_input)
    virtual.replace_output(_Output)
    if _reads_states:
        precede_state.install()
    virtual.patch(os, "write", lambda file, data: _Output.write(data) if file == 1 else _write(file, data))
    virtual.patch(time, "sleep", virtual.Function(_pass_time))
    virtual.after_import("threading", _watch_threads)
    virtual.after_import("selectors", _watch_selectors)
    _watch_select()
    virtual.after_import("signal", lambda signal: virtual.report_alarms(signal, REAL_TIMERS))
    virtual.watch_uvloop(_native_timers.append)
