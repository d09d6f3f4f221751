"""A naive explorer of replicas, written from docs/guides/libraries.md: every interleaving, on copies of live objects.

It shares no code with precede, and uses sets where precede uses cuts and bit masks.
"""

import inspect
from collections import namedtuple
from copy import deepcopy
from itertools import combinations
from types import SimpleNamespace

Packet = namedtuple("Packet", "id sender to body updates depends earlier is_copy")


def call(function, *arguments):
    return function(*arguments[: len(inspect.signature(function).parameters)])


def shortest_violations(cls, sends, channel="unordered", writers=2, reload=0, duplicate=0, lose=0, invariant=None):
    """Return the number of steps of a shortest violation of each violated property, for three replicas."""
    nodes = {
        me: SimpleNamespace(replica=cls(me), inputs=(), made=0, has=set(), needs=set(), whole=set(), seen=set())
        for me in (1, 2, 3)
    }
    for node in nodes.values():
        node.own, node.own_needs = set(), set()
    spare = {"operate": sends, "reload": reload, "duplicate": duplicate, "lose": lose}
    level, found, seen, depth = [SimpleNamespace(nodes=nodes, network=[], spare=spare)], {}, set(), 0
    while level:
        following = []
        for world in level:
            views = [node.replica.view() for node in world.nodes.values()]
            if has_diverged(world, hasattr(cls, "sync")):
                found.setdefault("Convergence", depth)
            if invariant and invariant.__code__.co_argcount == 1 and not invariant(views):
                found.setdefault(invariant.__name__, depth)
            for action in list_actions(world, cls, channel, writers):
                after = SimpleNamespace(nodes=dict(world.nodes), network=list(world.network), spare=dict(world.spare))
                node = after.nodes[action[1]] = deepcopy(world.nodes[action[1]])
                try:
                    if take(after, node, cls, *action) is False:
                        continue
                except IndexError, KeyError:
                    found.setdefault("NoFailure", depth + 1)
                    continue
                is_on_steps = invariant and invariant.__code__.co_argcount == 2
                if is_on_steps and not invariant(views[action[1] - 1], node.replica.view()):
                    found.setdefault(invariant.__name__, depth + 1)
                network = tuple((p.id, p.to, p.is_copy) for p in sorted(after.network, key=lambda p: (p.sender, p.to)))
                key = tuple(node.inputs for node in after.nodes.values()), network, tuple(after.spare.values())
                if key not in seen:
                    seen.add(key)
                    following.append(after)
        if "NoFailure" in found or (invariant.__name__ if invariant else "Convergence") in found:
            break
        level, depth = following, depth + 1
    return found


def has_diverged(world, is_sync):
    for one, other in combinations(world.nodes.values(), 2):
        is_due = not world.network if is_sync else one.has == one.needs == other.has == other.needs
        if is_due and one.replica.view() != other.replica.view():
            return True
    return False


def list_actions(world, cls, channel, writers):
    for me in world.nodes:
        if world.spare["operate"] and me <= writers:
            yield from (("operate", me, name) for name in cls.operations)
        if world.spare["reload"]:
            yield "reload", me, None
    for index, packet in enumerate(world.network):
        older = [other for other in world.network[:index] if other.to == packet.to]
        if hasattr(cls, "sync"):  # a copy joins the end of its channel
            blockers = [other for other in older if other.sender == packet.sender or other.id in packet.earlier]
        elif packet.is_copy:  # it may arrive at any time after the original has left
            blockers = [other for other in older if other.id == packet.id]
        else:
            blockers = [other for other in older if other.id in packet.earlier and not other.is_copy]
        is_blocked = {"unordered": False, "fifo": any(b.sender == packet.sender for b in blockers), "causal": blockers}
        if not is_blocked[channel]:
            yield "receive", packet.to, index
        if world.spare["duplicate"]:
            yield "duplicate", packet.to, index
        if world.spare["lose"] and (channel != "causal" or hasattr(cls, "sync")):
            yield "lose", packet.to, index


def take(world, node, cls, kind, me, what):
    if kind != "receive":
        world.spare[kind] -= 1
    if kind == "duplicate":
        return world.network.append(world.network[what]._replace(is_copy=True))
    if kind == "lose":
        return world.network.pop(what)
    outgoing, updates, depends = [], set(), set()
    if kind == "reload":
        node.inputs += ("reload",)
        node.replica.reload()
    elif kind == "receive":
        packet = world.network.pop(what)
        node.inputs += (packet.id,)
        call(node.replica.receive, deepcopy(packet.body), packet.sender)
        node.has, node.needs = node.has | packet.updates, node.needs | packet.depends
        node.seen |= packet.earlier | {packet.id}
    else:
        value = "abcdefghijklmnopqrstuvwxyz"[3 * node.made + me - 1]
        node.inputs, node.made = (*node.inputs, what), node.made + 1
        body = call(getattr(node.replica, what), value)
        if body is False:
            return False
        if what in getattr(cls, "snapshots", ()):
            updates, depends = node.whole, node.needs
        elif what in getattr(cls, "batches", ()):
            updates, depends = node.own, node.own_needs
        else:
            node.has, node.needs, node.own = node.has | {value}, node.needs | {value}, node.own | {value}
            updates, depends = {value}, node.needs
            node.own_needs = node.needs
        outgoing = [(to, body) for to in world.nodes if to != me]
    if node.has == node.needs:
        node.whole = node.has
    if hasattr(cls, "sync"):
        outgoing = [(to, node.replica.sync(to)) for to in world.nodes if to != me]
    for to, body in outgoing:
        if body is not None:
            id = me, len(node.inputs)
            world.network.append(Packet(id, me, to, deepcopy(body), updates, depends, frozenset(node.seen), False))
    node.seen = node.seen | {(me, len(node.inputs))}
    return True
