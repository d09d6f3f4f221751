"""Replaces the clocks and the sources of random numbers of the Python program that precede checks.

precede runs a program many times on the same inputs, and needs the same answers. So this module, which is loaded into
the program's process, makes all clocks read the variable `now`, and derives all random numbers from one seed. Its users
(`precede_streams`, `precede_host`) set `now` and call `reseed` as the inputs demand. Each use of the clock or of random
numbers adds a *remark*, a short text that they pass on to precede (../control.py).

Modules are patched when the program imports them, so that its own modules of the same names still win.
"""

from __future__ import annotations

import _random
import _weakrefset
import builtins
import gc
import io
import os
import sys
import time
from _functools import partial

EPOCH_NS = 1_800_000_000 * 10**9
UPTIME_NS = 1000 * 10**9
"""The value of the monotonic clocks at `EPOCH_NS`."""
SCHEDULERS = {"asyncio", "concurrent", "multiprocessing", "queue", "subprocess", "threading"}
"""The packages that read the clock only to know how long to wait."""
LOOP_CLOCK = "incomplete the program reads the clock of its event loop, which was not controlled; use time.monotonic"
FILE_TIMES = "incomplete the program reads the time of a file, which was not controlled"
SYSTEM_RANDOM = "warning the program reads random numbers from a device, which were not controlled"
SQLITE = "incomplete the program opens SQLite without sqlite3.connect, so that its clock was not controlled"
AUDITED_EVENTS = {"open", "sqlite3.connect", "subprocess.Popen", "os.system", "os.posix_spawn", "os.fork"}
UUID_MEMORY = {"_last_timestamp": None, "_last_timestamp_v6": None, "_last_timestamp_v7": None, "_last_counter_v7": 0}
"""The variables with which the module `uuid` keeps its ids in order, and their values in a new process."""
BUSY_READS = 1000
"""A program that reads the clock this often in one step is waiting for it, so each further read takes a millisecond."""
NUMBERS_PER_SEED, DEFAULT_GENERATOR = 1000, 999
"""The generators in `_unseeded` are numbered below NUMBERS_PER_SEED; that of `random.random()` is DEFAULT_GENERATOR."""

now = EPOCH_NS
"""The virtual time, in nanoseconds since 1970."""
reads = 0
"""The number of times that the program has read the clock in this step."""
remarks: set[str] = set()
"""What precede is told with the next answer."""
subprocess_severity = "warning"
"""How the remark begins if the program starts other processes: "warning", or "incomplete" to affect the verdict."""
real_time_callers = {"logging"}
"""The packages that get the real time."""

_seed = 0
_generator = _random.Random(0)
_unseeded = _weakrefset.WeakSet()
"""The generators that outlive a run and have no seed from the program. `reseed` seeds each by its number."""
_fresh_states: dict[int, object] = {}
"""The state of each of these just after `reseed`, by its number, to see whether it has been used."""
_originals: list[tuple[object, str, object]] = []
"""(owner, name, old value) for each patch."""
_import_hooks: dict[str, list] = {}
_uuid_variables = dict(UUID_MEMORY)
"""The globals of the module `uuid`, once it is imported."""


class Function(partial):
    """A function that, like a built-in one, does not become a method when a class stores it."""

    def __get__(self, instance: object, owner: object = None) -> Function:
        return self

    def __getattr__(self, name: str) -> object:
        return getattr(self.func, name)


def patch(owner: object, name: str, value: object):
    """Set an attribute if it exists, and return its old value."""
    original = getattr(owner, name, None)
    if original is not None:
        _originals.append((owner, name, original))
        setattr(owner, name, value)
    return original


def uninstall() -> None:
    """Undo the patches. The Maelstrom adapter calls this, since the program to control is its child."""
    _import_hooks.clear()
    while _originals:
        setattr(*_originals.pop())


def after_import(name: str, hook) -> None:
    """Call `hook` with the module `name`, of the library or of an installed package, as soon as it is imported."""
    if name in sys.modules:
        hook(sys.modules[name])
    else:
        _import_hooks.setdefault(name, []).append(hook)


def is_library_file(path: str | None) -> bool:
    """Return whether a module's file belongs to Python's own library."""
    return bool(path) and path.startswith(os.path.dirname(os.__file__)) and "-packages" not in path


def _is_users_file(path: str) -> bool:
    is_ours = os.path.dirname(path) == os.path.dirname(__file__)
    return not (is_ours or is_library_file(path) or "-packages" in path or path.startswith("<frozen"))


class _HookFinder:
    """Lets the other finders find a module, and runs its hooks after it has been executed."""

    def find_spec(self, name: str, path=None, target=None):
        hooks = _import_hooks.pop(name, None)
        if hooks is None:
            return None
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in sys.meta_path)), None)
        if spec is not None and spec.has_location and not _is_users_file(spec.origin):
            execute = spec.loader.exec_module

            def execute_and_patch(module) -> None:
                execute(module)
                for hook in hooks:
                    hook(module)

            spec.loader.exec_module = execute_and_patch
        return spec


def caller(depth: int = 2) -> str:
    """Return the top-level package of the code that called the calling function; with `depth` 3, of its caller."""
    try:
        return str(sys._getframe(depth).f_globals.get("__name__")).partition(".")[0]
    except ValueError:
        return ""


def read_clock() -> int:
    """Return the virtual time in nanoseconds. No two reads give the same value."""
    global now, reads
    reads += 1
    now += 1000 if reads < BUSY_READS else 1_000_000
    remarks.add("clock")
    return now


def reseed(seed: int) -> None:
    """Restart all random numbers from `seed`."""
    global _seed
    _seed = seed
    _generator.seed(seed)
    _uuid_variables.update(UUID_MEMORY)
    for instance in _unseeded:
        _seed_by_number(instance)
        instance.gauss_next = None


def _seed_by_number(instance) -> None:
    _random.Random.seed(instance, _seed * NUMBERS_PER_SEED + instance._precede_number)
    _fresh_states[instance._precede_number] = _random.Random.getstate(instance)


def save_random() -> tuple:
    """Return each generator that outlives a run with its state, and what `uuid` remembers."""
    states = [(generator, _random.Random.getstate(generator)) for generator in (_generator, *_unseeded)]
    return states, {name: _uuid_variables.get(name, value) for name, value in UUID_MEMORY.items()}


def restore_random(saved: tuple) -> None:
    """Return to the result of `save_random`."""
    states, uuid_memory = saved
    for generator, state in states:
        _random.Random.setstate(generator, state)
    _uuid_variables.update(uuid_memory)


def _note_shared_draw() -> None:
    """Remark on a value that the user's code draws before the first `init`. One process plays all, so they share it."""
    frame = sys._getframe(1)
    while frame.f_back and not _is_users_file(frame.f_code.co_filename):
        if frame.f_code.co_name == "<module>" or "-packages" in frame.f_code.co_filename:
            return  # a library's own affair
        frame = frame.f_back
    remarks.add(f"shared {os.path.basename(frame.f_code.co_filename)}, line {frame.f_lineno}")


def note_random_use() -> None:
    """Add the remark "random" if a generator has been used since `reseed`."""
    for instance in list(_unseeded):
        state = _fresh_states.get(instance._precede_number)
        if state is not None and state != _random.Random.getstate(instance):
            remarks.add("random")


def _patch_clock(name: str, origin: int) -> None:
    """Replace the clock `time.<name>` and its `_ns` version. It reads 0 at the virtual time `origin`."""

    def make_clock(real, unit):
        def clock(*arguments):
            package = caller()
            # The program itself calls `loop.time()`, and so reads the clock through asyncio.
            if package == "asyncio" and caller(depth=3) != "asyncio" and sys._getframe(1).f_code.co_name == "time":
                remarks.add(LOOP_CLOCK if package in real_time_callers else "clock")
            if package in real_time_callers:
                return real(*arguments)
            start = EPOCH_NS - UPTIME_NS if any(arguments) else origin  # clock_gettime(0) is the time of day
            value = (now if package in SCHEDULERS else read_clock()) - start
            return value if unit == 1 else value / unit

        return Function(clock)

    for suffix, unit in (("", 1e9), ("_ns", 1)):
        patch(time, name + suffix, make_clock(getattr(time, name + suffix, None), unit))


def _patch_calendar(name: str, position: int, current) -> None:
    """Make `current()` the default of the argument at `position` of `time.<name>`, in place of the real time."""

    def convert(*arguments):
        if len(arguments) <= position or arguments[position] is None:
            arguments = (*arguments[:position], current())
        return real(*arguments)

    real = patch(time, name, Function(convert))


def _patch_processor_times() -> None:
    """Let the program have used the processor all the time since it started."""

    def times():
        elapsed = time.monotonic()
        return os.times_result((elapsed, 0.0, 0.0, 0.0, elapsed))

    def read_usage(who: int):
        return resource.struct_rusage((time.monotonic(), 0.0, *real_usage(who)[2:]))

    for name in ("process_time", "thread_time"):
        _patch_clock(name, EPOCH_NS - UPTIME_NS)
    patch(os, "times", Function(times))
    if os.name == "posix":
        import resource  # it may be built in, and then has no loader of its own for `after_import`

        real_usage = patch(resource, "getrusage", Function(read_usage))


def _change_built_in(cls: type, **members: object) -> None:
    """Change the members of a built-in class in place: a subclass would break `type(x) is datetime` and pickles."""
    gc.get_referents(cls.__dict__)[0].update(members)
    (getattr(sys, "_clear_internal_caches", None) or sys._clear_type_cache)()


def _patch_datetime(module) -> None:
    _change_built_in(module.date, today=classmethod(lambda cls: cls.fromtimestamp(time.time())))
    _change_built_in(
        module.datetime,
        now=classmethod(lambda cls, tz=None: cls.fromtimestamp(time.time(), tz)),
        utcnow=classmethod(lambda cls: cls.now(module.timezone.utc).replace(tzinfo=None)),
    )


def _watch_file_times() -> None:
    """Remark on the user's code reading the time of a file during a run. Libraries do that for their caches."""

    def watch(member) -> property:
        def read(status):
            if _seed and _is_users_file(sys._getframe(2 if caller() == "genericpath" else 1).f_code.co_filename):
                remarks.add(FILE_TIMES)
            return member.__get__(status)

        return property(read)

    times = {name: member for name, member in vars(os.stat_result).items() if name.endswith(("time", "time_ns"))}
    _change_built_in(os.stat_result, **{name: watch(member) for name, member in times.items()})


def _urandom(size: int) -> bytes:
    remarks.add("random")
    if not _seed:
        _note_shared_draw()
    return _generator.getrandbits(8 * size).to_bytes(size, "little") if size else b""


def _patch_uuid(module) -> None:
    global _uuid_variables
    _uuid_variables = vars(module)
    _uuid_variables["_generate_time_safe"] = None


def _patch_sqlite(module) -> None:
    """Replace SQLite's functions of the time and of chance in each new connection."""
    real_connect, helpers = module.connect, []

    def replace(name: str, *positions: int):
        """Return the function `name` with the virtual time for "now", at these positions of its arguments."""

        def function(*arguments):
            arguments = list(arguments)
            for position in positions:
                given = str(arguments[position]).lower() if position < len(arguments) else "now"
                if given in ("now", "subsec", "subsecond"):  # a modifier in this place follows an implied "now"
                    seconds, milliseconds = divmod(read_clock() // 10**6, 1000)
                    stamp = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(seconds)) + f".{milliseconds:03}Z"
                    arguments[position : position + (given == "now")] = [stamp]
            return helpers[0].execute(f"SELECT {name}({','.join('?' * len(arguments))})", arguments).fetchone()[0]

        return function

    def connect(*arguments, **keywords):
        connection = real_connect(*arguments, **keywords)
        if not helpers:
            helpers.append(real_connect(":memory:", check_same_thread=False))
        # An index may call these, which SQLite allows only for a deterministic function.
        for name in ("date", "time", "datetime", "julianday", "unixepoch"):
            connection.create_function(name, -1, replace(name, 0), deterministic=True)
        connection.create_function("strftime", -1, replace("strftime", 1), deterministic=True)
        connection.create_function("timediff", 2, replace("timediff", 0, 1), deterministic=True)
        for suffix, name in (("date", "date"), ("time", "time"), ("timestamp", "datetime")):
            connection.create_function(f"current_{suffix}", 0, replace(name, 0))
        connection.create_function("random", 0, lambda: int.from_bytes(_urandom(8), "little", signed=True))
        connection.create_function("randomblob", 1, lambda size: _urandom(max(1, int(size or 0))))
        return connection

    patch(module, "connect", Function(connect))


def _patch_random(module) -> None:
    """Make generators that get no seed take one from `reseed`, and not from the operating system."""

    def seed(self, a=None, *arguments, **keywords):
        if a is None and "tempfile" not in (caller(), caller(depth=3)):  # several instances share the temporary folder
            a = _generator.getrandbits(64)
            if not _seed and self not in _unseeded:  # it is older than the first `init`, and so outlives each run
                self._precede_number = len(_unseeded)
                _unseeded.add(self)
            elif self is not module._inst:
                remarks.add("random")
        elif self is module._inst:
            self._precede_has_own_seed = True
        return real(self, a, *arguments, **keywords)

    def watch(draw):
        def watched(*arguments):
            if not _seed and not hasattr(module._inst, "_precede_has_own_seed"):
                _note_shared_draw()
            return draw(*arguments)

        return Function(watched)

    real = patch(module.Random, "seed", seed)
    for name in ("random", "getrandbits"):  # all other draws call these
        patch(module._inst, name, watch(getattr(module._inst, name)))
        patch(module, name, getattr(module._inst, name))
    patch(module, "seed", module._inst.seed)
    patch(module, "_urandom", os.urandom)
    module._inst._precede_number = DEFAULT_GENERATOR
    _unseeded.add(module._inst)
    _seed_by_number(module._inst)


def _note_event(event: str, arguments: tuple) -> None:
    if event not in AUDITED_EVENTS or not _originals:
        return
    if event == "open":
        if str(arguments[0]) in ("/dev/urandom", "/dev/random"):
            remarks.add(SYSTEM_RANDOM)
    elif event == "sqlite3.connect":
        if caller() != __name__:
            remarks.add(SQLITE)
    else:
        what = "the program starts other processes, whose clocks and random numbers were not controlled"
        remarks.add(f"{subprocess_severity} {what}")


def watch_uvloop(note_timer) -> None:
    """Call `note_timer` for each timer of uvloop, which is native, with a function that says if it is pending."""

    def watch(uvloop) -> None:
        def call_later(loop, *arguments, **keywords):  # `call_at` calls it too
            handle = real_call_later(loop, *arguments, **keywords)
            if hasattr(handle, "when"):  # without a delay it is no timer
                note_timer(lambda: not handle.cancelled() and handle.when() > real_time(loop))
            return handle

        def read_time(loop) -> float:
            if _is_users_file(sys._getframe(1).f_code.co_filename):
                remarks.add(LOOP_CLOCK)
            return real_time(loop)

        real_call_later, real_time = patch(uvloop.Loop, "call_later", call_later), patch(uvloop.Loop, "time", read_time)

    after_import("uvloop", watch)


def replace_input(read) -> None:
    """Route all ways of reading standard input through `read(size)`, which returns bytes."""

    class Input(io.RawIOBase):
        name, mode = "<stdin>", "rb"

        def readable(self) -> bool:
            return True

        def fileno(self) -> int:
            return 0

        def readinto(self, buffer) -> int:
            data = read(len(buffer))
            buffer[: len(data)] = data
            return len(data)

    _replace_stream("stdin", 0, Input, io.BufferedReader)
    real_read = patch(os, "read", lambda descriptor, size: real_read(descriptor, size) if descriptor else read(size))


def replace_output(raw_class: type) -> None:
    """Route all files for standard output through instances of `raw_class`."""
    _replace_stream("stdout", 1, raw_class, io.BufferedWriter)


def _replace_stream(name: str, descriptor: int, raw_class: type, buffer_class: type) -> None:
    """Make `sys.<name>`, and every file that is opened on its descriptor, use an instance of `raw_class`."""

    def open_file(file, mode="r", buffering=-1, encoding=None, errors=None, newline=None, *more, **keywords):
        if type(file) not in (int, str) or file not in (descriptor, f"/dev/{name}"):
            return real_open(file, mode, buffering, encoding, errors, newline, *more, **keywords)
        binary = buffer_class(raw_class()) if buffering else raw_class()
        return binary if "b" in mode else io.TextIOWrapper(binary, encoding, errors, newline, buffering == 1)

    real_open = patch(builtins, "open", Function(open_file))
    patch(io, "open", builtins.open)
    old = getattr(sys, name)
    new = open_file(descriptor, encoding=old.encoding, errors=old.errors)
    new.reconfigure(line_buffering=old.line_buffering or old.write_through)
    patch(sys, name, new)
    patch(sys, f"__{name}__", new)


def report_alarms(signal, remark: str) -> None:
    """Add `remark` when the program sets a timer of the operating system."""
    for name in ("alarm", "setitimer"):
        real = getattr(signal, name, None)
        patch(signal, name, lambda *arguments, real=real: remarks.add(remark) or real(*arguments))


def install() -> None:
    """Patch the clocks and the sources of random numbers."""
    sys.meta_path.insert(0, _HookFinder())
    _patch_clock("time", origin=0)
    for name in ("monotonic", "perf_counter"):
        _patch_clock(name, EPOCH_NS - UPTIME_NS)
    _patch_clock("clock_gettime", origin=0)
    for name in ("gmtime", "localtime", "ctime"):
        _patch_calendar(name, 0, time.time)
    _patch_calendar("strftime", 1, time.localtime)
    _patch_calendar("asctime", 0, time.localtime)
    _patch_processor_times()
    _watch_file_times()
    for module in (os, sys.modules[os.name]):
        patch(module, "urandom", Function(_urandom))
        patch(module, "getrandom", lambda size, flags=0: _urandom(size))
    after_import("datetime", _patch_datetime)
    after_import("random", _patch_random)
    after_import("uuid", _patch_uuid)
    after_import("ssl", lambda ssl: patch(ssl, "RAND_bytes", Function(_urandom)))
    after_import("sqlite3.dbapi2", _patch_sqlite)
    sys.addaudithook(_note_event)
