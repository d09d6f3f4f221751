"""The runner: serves a replica class over the line protocol of `precede check --program`. It needs only Python."""

import base64
import dataclasses
import inspect
import io
import json
import math
import os
import pickle
import random
import sys
import traceback
from collections import OrderedDict
from collections.abc import Iterator, Mapping, Set


def pack(value, exact):
    """Turn a value into JSON data. If `exact`, `unpack` restores its tuples, sets, keys and objects."""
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
        return [pack(item, False) for item in value]
    if isinstance(value, OrderedDict):  # its order is part of its value
        return pack_view(list(value.items()))
    if isinstance(value, Mapping):
        fields = {key if isinstance(key, str) else repr(key): pack(item, False) for key, item in value.items()}
        is_complete = len(fields) == len(value)  # not with both of the keys 1 and "1"
        return fields if is_complete else sorted(pack_view(list(value.items())), key=json.dumps)
    if isinstance(value, Set):
        return sorted((pack(item, False) for item in value), key=json.dumps)
    if dataclasses.is_dataclass(value) or type(value).__repr__ is object.__repr__:
        return pack_view(get_fields(value))
    return repr(value)


def pack_exactly(value):
    """Pack a container or object for `unpack`. A key that starts with $ names a type that JSON lacks."""
    if type(value) is list:
        return [pack(item, True) for item in value]
    if type(value) is dict and all(type(key) is str and not key.startswith("$") for key in value):
        return {key: pack(item, True) for key, item in value.items()}
    kind = type(value).__name__
    if type(value) in (tuple, set, frozenset, dict):
        items = [pack(item, True) for item in (value.items() if kind == "dict" else value)]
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


class Server:
    """Answers the inputs of the protocol with an instance of a replica class."""

    def __init__(self, replica_class):
        self.replica_class, self.arities, self.loop = replica_class, {}, None

    def call(self, name, function, *arguments):
        """Call a function with as many of the arguments as it takes, and await its result if it is async."""
        if name not in self.arities:
            kinds = [parameter.kind.name for parameter in inspect.signature(function).parameters.values()]
            self.arities[name] = None if "VAR_POSITIONAL" in kinds else sum("POSITIONAL" in kind for kind in kinds)
        result = function(*arguments[: self.arities[name]])
        if inspect.iscoroutine(result):
            self.loop = self.loop or __import__("asyncio").new_event_loop()
            return self.loop.run_until_complete(result)
        return result

    def start(self, me, processes):
        """Make a new replica, and return what it offers."""
        random.seed(me)
        replica = self.replica = self.call("__init__", self.replica_class, me, processes)
        self.peers = [peer for peer in range(1, processes + 1) if peer != me]
        reply = {name: list_names(getattr(self.replica_class, name, ())) for name in ("snapshots", "batches")}
        reply["operations"] = list_names(getattr(self.replica_class, "operations", getattr(replica, "operations", ())))
        for name in (*reply["operations"], "receive", "view"):
            if not callable(getattr(replica, name, None)):
                raise TypeError(f"{self.replica_class.__name__} has no method {name}")
        for name, kind in (("channel", str), ("sends", int)):
            if isinstance(getattr(self.replica_class, name, None), kind):
                reply[name] = getattr(self.replica_class, name)
        self.offers = {name: callable(getattr(replica, name, None)) for name in ("reload", "sync")}
        return {**reply, **self.offers}

    def answer(self, event):
        """Return the reply to one input."""
        kind = event["type"]
        reply = self.start(event["me"], event["processes"]) if kind == "init" else {}
        replica, syncs = self.replica, self.offers["sync"]
        if kind == "operation":
            update = self.call(event["name"], getattr(replica, event["name"]), event["value"])
            if update is False:
                reply["skip"] = True
            elif not syncs:
                reply["update"] = pack(update, True)
        elif kind == "receive":
            self.call("receive", replica.receive, unpack(event["body"]), event["from"])
        elif kind == "reload":
            self.call("reload", replica.reload)
        if syncs and kind != "init" and "skip" not in reply:
            bodies = [(peer, pack(self.call("sync", replica.sync, peer), True)) for peer in self.peers]
            reply["packets"] = [{"to": peer, "body": body} for peer, body in bodies if body is not None]
        if syncs and callable(getattr(replica, "state", None)):
            reply["state"] = pack(self.call("state", replica.state), False)
        reply["view"] = pack(self.call("view", replica.view), False)
        return reply


def serve(replica_class):
    """Answer each line of standard input with one line."""
    server, output = Server(replica_class), sys.stdout
    sys.stdout = sys.stderr  # what the library prints goes to standard error
    for line in filter(str.strip, sys.stdin):
        event = json.loads(line)
        try:
            reply = server.answer(event)
        except BaseException as error:  # a panic of Rust is no Exception
            traceback.print_exc()
            place = traceback.extract_tb(error.__traceback__)[-1]
            where = f"{os.path.basename(place.filename)}, line {place.lineno}"
            reply = {"error": f"{type(error).__name__}: {error} ({where})"}
            if event["type"] == "init":
                reply["operations"] = []
        output.write(json.dumps(reply, separators=(",", ":")) + "\n")
        output.flush()
