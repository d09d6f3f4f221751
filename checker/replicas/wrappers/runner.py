"""The runner: serves a replica class over the line protocol of `precede check --program`. It needs only Python."""

# The class is one copy of the data of a CRDT library. It lists its `operations`, which are methods that change the data
# and return an *update* for the other replicas. Its method `receive` takes such an update, and `view` returns the value
# that the replica shows. With a method `sync`, it makes a packet for each peer after every step instead.
# `reload` saves and loads it, and `refusals` lists its documented exceptions, which are no bugs.
# `local_effects` has functions that compute the view after an operation from the view before it.
#
# `serve`, at the end, reads one input per line as JSON, lets a `Server` call the class, and writes the reply:
#
#     {"type": "init", "me": 1, "processes": 3}              {"operations": ["add"], ..., "view": []}
#     {"type": "operation", "name": "add", "value": "a"}     {"update": ..., "view": ["a"]}
#     {"type": "receive", "from": 2, "body": ...}            {"view": ["a", "b"]}
#
# The reply {"skip": true} says that an operation is not possible now.

import base64
import dataclasses
import enum
import functools
import inspect
import io
import json
import math
import numbers
import os
import pickle
import random
import sys
import traceback
from collections import OrderedDict
from collections.abc import Iterator, Mapping, Set

printed_classes = set()  # those of which the current view shows only the `repr`, which may leave something out


def pack(value, exact=False):
    """Turn a value into JSON data: a view, or with `exact` an update, whose types `unpack` restores."""
    if not exact and isinstance(value, float) and value.is_integer():
        return int(value)
    if value is None or isinstance(value, (str, int)) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if isinstance(value, (bytes, bytearray, memoryview)):
        return {"$bytes": base64.b64encode(value).decode()}
    return pack_exactly(value) if exact else pack_view(value)


def pack_view(value):
    """Pack a container or object of a view, so that views which mean the same give the same JSON."""
    if isinstance(value, (list, tuple, Iterator)):
        return [pack(item) for item in value]
    if isinstance(value, OrderedDict):  # its order is part of its value
        return pack_view(list(value.items()))
    if isinstance(value, Mapping):
        fields = {key if isinstance(key, str) else repr(key): pack(item) for key, item in value.items()}
        is_complete = len(fields) == len(value)  # not with both of the keys 1 and "1"
        return fields if is_complete else sorted(pack_view(list(value.items())), key=json.dumps)
    if isinstance(value, Set):
        return sorted((pack(item) for item in value), key=json.dumps)
    if dataclasses.is_dataclass(value) or type(value).__repr__ is object.__repr__:
        return pack_view(get_fields(value))
    # A long masked array never prints in full. One of records is printed all the same, since `tolist` may fail on it.
    if (masked := sys.modules.get("numpy.ma")) and masked.isMaskedArray(value) and not value.dtype.names:
        return pack(value.tolist())
    prints_all = type(value).__module__ in ("datetime", "uuid", "pathlib", "numpy")
    if not (prints_all or isinstance(value, (enum.Enum, numbers.Number))):
        printed_classes.add(type(value).__name__)
    if numpy := sys.modules.get("numpy"):  # the value may be an array, or print one
        with numpy.printoptions(threshold=sys.maxsize, floatmode="unique"):  # all items, all digits
            return repr(value)
    return repr(value)


def pack_exactly(value):
    """Pack a container or object for `unpack`. A key that starts with $ names a type that JSON lacks."""
    if type(value) is list:
        return [pack(item, exact=True) for item in value]
    if type(value) is dict and all(type(key) is str and not key.startswith("$") for key in value):
        return {key: pack(item, exact=True) for key, item in value.items()}
    kind = type(value).__name__
    if type(value) in (tuple, set, frozenset, dict):
        items = [pack(item, exact=True) for item in (value.items() if kind == "dict" else value)]
        return {"$" + kind: sorted(items, key=json.dumps) if "set" in kind else items}
    Pickler(data := io.BytesIO()).dump(value)
    return {"$pickle": base64.b64encode(data.getvalue()).decode()}


class Pickler(pickle.Pickler):
    """Also pickles instances of classes that cannot be imported, such as those of a notebook."""

    def persistent_id(self, value):
        if isinstance(value, type) and getattr(sys.modules.get(value.__module__), value.__name__, None) is not value:
            return value.__module__, value.__qualname__
        return None


class Unpickler(pickle.Unpickler):
    """Finds such a class among all classes."""

    def persistent_load(self, name):
        classes = [object]
        for one in classes:
            if (one.__module__, one.__qualname__) == name:
                return one
            classes += type.__subclasses__(one)
        raise LookupError(f"there is no class {name[1]}")


def get_fields(value):
    """Return the attributes of an object, by name."""
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    slots = [name for name, member in inspect.getmembers(type(value)) if inspect.ismemberdescriptor(member)]
    fields = {name: getattr(value, name) for name in slots if hasattr(value, name)}
    return {**fields, **getattr(value, "__dict__", {})} if slots else vars(value)


def unpack(value):
    """Restore an update that this program has packed."""
    if isinstance(value, list):
        return [unpack(item) for item in value]
    if not isinstance(value, dict):
        return value
    for key, item in value.items():
        if key == "$bytes":
            return base64.b64decode(item)
        if key == "$pickle":
            return Unpickler(io.BytesIO(base64.b64decode(item))).load()
        if key[:1] == "$":
            return {"$tuple": tuple, "$set": set, "$frozenset": frozenset, "$dict": dict}[key](unpack(item))
    return {key: unpack(item) for key, item in value.items()}


def list_names(names):
    """Return the names in a class attribute: a string, or a collection of names or of methods."""
    if isinstance(names, str):
        return names.replace(",", " ").split()
    return [getattr(name, "__name__", name) for name in (sorted(names) if isinstance(names, Set) else names)]


def picks(*choices):
    """Return `pick`, an operation's second argument, by which it lets precede choose a position, a key or the like.

    pick(3) is 0, 1 or 2, and pick(sequence) an item. Each call uses up one of the `choices`. The choice 0, the only one
    in an exhaustive search, selects the index `usual`.
    """
    remaining = iter(choices)

    def pick(among, usual=0):
        choice, items = next(remaining, 0), range(among) if isinstance(among, int) else among
        return items[(choice - 1) % len(items) if choice else usual]

    return pick


def is_refusal(replica_class, error):
    """Return whether the class declares this exception, by its class or by a part of its message."""
    declared = getattr(replica_class, "refusals", ())
    return any(
        one in str(error) if isinstance(one, str) else isinstance(error, one)
        for one in ([declared] if isinstance(declared, (str, type)) else declared)
    )


def list_parameters(function):
    """Return the parameters of a function that take positional arguments."""
    as_text = {"annotation_format": 4} if sys.version_info >= (3, 14) else {}  # an annotation may name nothing
    return [one for one in inspect.signature(function, **as_text).parameters.values() if "POSITIONAL" in one.kind.name]


def takes_pick(function):
    """Return whether an operation requires a second argument."""
    return sum(one.default is one.empty and one.kind != one.VAR_POSITIONAL for one in list_parameters(function)) > 1


def count_arguments(function):
    """Return how many arguments a function takes; None for any number."""
    parameters = list_parameters(function)
    return None if any(one.kind == one.VAR_POSITIONAL for one in parameters) else len(parameters)


@functools.cache
def list_unused(replica_class, operations):
    """Return the public members of a class that are no operations, and that none of its methods mentions, by name."""
    members = {name: value for base in reversed(replica_class.__mro__) for name, value in vars(base).items()}
    values = [value for base in replica_class.__mro__ for value in vars(base).values()]
    functions = (inspect.unwrap(getattr(value, "fget", value)) for value in values if hasattr(value, "__get__"))
    codes, used = [function.__code__ for function in functions if inspect.isfunction(function)], set(operations)
    while codes:
        code = codes.pop()
        used.update(code.co_names)
        codes += filter(inspect.iscode, code.co_consts)
    return {name: value for name, value in members.items() if name not in used and not name.startswith("_")}


@functools.cache
def find_misspelt(replica_class, operations):
    """Return [name, intended name] if an unused member looks like a misspelt part of the interface; else None."""
    attributes = (
        "more_operations local_effects groups snapshots batches differences refusals idempotent channel sends jumps"
    )
    for name, value in list_unused(replica_class, operations).items():
        is_method = hasattr(value, "__get__")
        for meant in ("reload", "sync") if is_method else attributes.split():
            written, right = name.lower().replace("_", ""), meant.replace("_", "")
            # Two words are one typo apart if they are equal after at most one letter is taken from each.
            shortened = [{word[:i] + word[i + 1 :] for i in range(len(word) + 1)} for word in (written, right)]
            is_near = sorted(written) == sorted(right) if is_method else shortened[0] & shortened[1]
            if is_near and not hasattr(replica_class, meant):
                return [name, meant]
    return None


def read_defaults(replica_class, unused):
    """Return the class's defaults for the options of the search. An `unused` member of such a name is meant as one."""
    defaults = {}
    for name, kind in (("channel", str), ("sends", int), ("jumps", int), ("idempotent", bool)):
        value = getattr(replica_class, name, None)
        if isinstance(value, kind):
            defaults[name] = value
        elif name in unused and value is not None and not callable(value):
            defaults[name] = value if isinstance(value, int) else repr(value)  # precede says what is wrong with it
    return defaults


class Server:
    """Answers the inputs of the protocol with an instance of a replica class."""

    # The event loop for async methods, made when first needed.
    loop = None
    signatures = {}  # noqa: RUF012 (for each method: the results of `count_arguments` and `takes_pick`)

    def __init__(self, replica_class):
        self.replica_class = replica_class

    def call(self, name, function, *arguments, pick=None):
        """Call a function with as many of the arguments as it takes, and await its result if it is async."""
        if name not in self.signatures:
            self.signatures[name] = count_arguments(function), takes_pick(function)
        count, wants_pick = self.signatures[name]
        result = function(*arguments, pick) if pick and wants_pick else function(*arguments[:count])
        if inspect.iscoroutine(result):
            Server.loop = Server.loop or __import__("asyncio").new_event_loop()
            return Server.loop.run_until_complete(result)
        return result

    def start(self, me, processes):
        """Make a new replica, and return the reply to `init`: the declarations of its class, which guide the search."""
        random.seed(me)
        replica_class = self.replica_class
        replica = self.replica = self.call("__init__", replica_class, me, processes)
        self.peers = [peer for peer in range(1, processes + 1) if peer != me]
        # The operations. Besides the usual ones, a class may name more for longer searches, and those that only send
        # earlier updates again (snapshots, batches, differences).
        lists = ("snapshots", "batches", "differences")
        reply = {name: list_names(getattr(replica_class, name, ())) for name in lists}
        reply["operations"] = list_names(getattr(replica_class, "operations", getattr(replica, "operations", ())))
        reply["more_operations"] = list_names(getattr(replica, "more_operations", ()))
        self.effects = getattr(replica, "local_effects", {})
        if not isinstance(self.effects, Mapping) or not all(map(callable, self.effects.values())):
            raise TypeError("local_effects must be a dict from names of operations to functions")
        if self.effects:
            reply["local_effects"] = list(self.effects)
        for name in (*reply["operations"], *reply["more_operations"], *self.effects, "receive", "view"):
            if not callable(getattr(replica, name, None)):
                raise TypeError(f"{replica_class.__name__} has no method {name}")
        operations = (*reply["operations"], *reply["more_operations"])
        reply.update(read_defaults(replica_class, list_unused(replica_class, operations)))
        if misspelt := find_misspelt(replica_class, operations):
            reply["misspelt"] = misspelt
        if isinstance(getattr(replica_class, "groups", None), (list, tuple)):
            reply["groups"] = [list_names(group) for group in replica_class.groups]
        # Which optional methods the class has. "runs" tells precede that `play_run` is available.
        self.offers = {name: callable(getattr(replica, name, None)) for name in ("reload", "sync")}
        return {**reply, **self.offers, "runs": True}

    def act(self, event):
        """Give the replica an operation, a packet or the order to reload, and return the beginning of the reply."""
        if event["type"] == "receive":
            self.call("receive", self.replica.receive, unpack(event["body"]), event["from"])
        elif event["type"] == "reload":
            self.call("reload", self.replica.reload)
        else:
            return self.operate(event["name"], event["value"], picks(*event.get("choices", ())))
        return {}

    def operate(self, name, value, choose):
        """Call an operation, and return the beginning of the reply, with the indexes that it has picked."""
        reply = {}

        def pick(among, usual=0):
            items = range(among) if isinstance(among, int) else among
            reply.setdefault("picks", []).append(index := choose(len(items), usual))
            return items[index]

        update = self.call(name, getattr(self.replica, name), value, pick=pick)
        if update is False:
            return {"skip": True, **reply}
        return reply if self.offers["sync"] else {"update": pack(update, exact=True), **reply}

    def answer(self, event):
        """Return the reply to one input."""
        kind = event["type"]
        try:
            reply = self.start(event["me"], event["processes"]) if kind == "init" else self.act(event)
        except Exception as error:
            if kind == "init" or not is_refusal(self.replica_class, error):
                raise
            reply = {"refused": f"{type(error).__name__}: {error}", "skip": kind == "operation"}
        if reply.get("skip"):
            # An exhaustive search, which makes no choices, does not go on from here, and so would not see a change.
            is_checked = "refused" not in reply and not event.get("choices")
            if is_checked and pack(self.call("view", self.replica.view)) != self.view:
                raise RuntimeError(f'{event["name"]} has returned False for "not possible", but has changed the view')
            return reply
        replica, syncs = self.replica, self.offers["sync"]
        if syncs and kind != "init":
            bodies = [(peer, pack(self.call("sync", replica.sync, peer), exact=True)) for peer in self.peers]
            reply["packets"] = [{"to": peer, "body": body} for peer, body in bodies if body is not None]
        if syncs and callable(getattr(replica, "state", None)):
            reply["state"] = pack(self.call("state", replica.state))
        if callable(getattr(replica, "has_unsent", None)) and self.call("has_unsent", replica.has_unsent):
            reply["unsent"] = True
        printed_classes.clear()
        reply["view"] = pack(self.call("view", replica.view))
        if printed_classes:
            reply["printed"] = min(printed_classes)
        if kind == "operation" and event["name"] in self.effects:
            reply.update(self.check_effect(event, reply["view"]))
        self.view = reply["view"]
        return reply

    def check_effect(self, event, view):
        """Return {"expected": another view} if an operation has not had the effect that the class states; else {}."""
        name, pick, copy = event["name"], picks(*event.get("choices", ())), pack(view)
        result = self.call(f"effect of {name}", self.effects[name], self.view, event["value"], pick, copy)
        expected = pack(result)
        is_same = json.dumps(expected, sort_keys=True) == json.dumps(view, sort_keys=True)
        return {} if is_same else {"expected": expected}


def play_run(replica_class, run, outcomes):
    """Play a whole run of several replicas, for the random search.

    `run["steps"]` has (replica, input, milliseconds by which its clock jumps); a receipt names the "step" whose update
    it takes. For each `init` and step, `outcomes` gets None if it was not possible, and else [number of the view,
    whether there is an update, the refusal or None, whether its effect was wrong, whether it has an unsent update].
    Equal views get equal numbers.
    """
    control = sys.modules.get("precede_streams")  # gives each replica its own clock and random numbers
    # By replica: its server, and the state of its clock and random numbers. By step: its update. By view: its number.
    servers, saved, updates, views = {}, {}, {}, {}

    def give(me, event):
        reply = servers[me].answer(event)
        if reply.get("skip"):
            outcomes.append(None)
        else:
            view = views.setdefault(json.dumps(reply["view"], sort_keys=True), len(views))
            has_sent = reply.get("update") is not None
            outcomes.append([view, has_sent, reply.get("refused"), "expected" in reply, "unsent" in reply])
            saved[me] = control and control.save_process()
        return reply.get("update")

    for me in range(1, run["processes"] + 1):
        init = {"type": "init", "me": me, "processes": run["processes"]}
        if control:
            control.start_process(json.dumps(init, separators=(",", ":")).encode())
        servers[me] = Server(replica_class)
        give(me, init)
    for number, (me, event, jump) in enumerate(run["steps"]):
        if event["type"] == "receive" and event.setdefault("body", updates.get(event["step"])) is None:
            outcomes.append(None)
            continue
        if control:
            control.resume_process(saved[me], jump)
        updates[number] = give(me, event)


def serve(replica_class):
    """Answer each line of standard input with one line."""
    server, output = Server(replica_class), sys.stdout
    sys.stdout = sys.stderr  # what the library prints goes to standard error
    for line in filter(str.strip, sys.stdin):
        event, reply = json.loads(line), {}
        try:
            if event["type"] == "run":
                play_run(replica_class, event, reply.setdefault("outcomes", []))
            else:
                reply = server.answer(event)
        except BaseException as error:  # a panic of Rust is no Exception
            traceback.print_exc()
            frame, number = list(traceback.walk_tb(error.__traceback__))[-1]
            package = getattr(frame.f_globals.get("__spec__"), "parent", "").replace(".", "/")
            file = os.path.basename(frame.f_code.co_filename)
            where = f"{package}/{file}, line {number}" if package and file.endswith(".py") else f"{file}, line {number}"
            reply["error"] = f"{type(error).__name__}: {error} ({where})"
            if event["type"] == "init":
                reply["operations"] = []
        output.write(json.dumps(reply, separators=(",", ":")) + "\n")
        output.flush()
