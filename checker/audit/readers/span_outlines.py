"""The structure of a table of spans: which are duplicates, and to which spans their parent ids and span links lead.

This is `span_graph` on columns. It works on *outlines*, narrow rows that have hashes in place of ids and names, so
that tasks can exchange them cheaply. Each span has an *address*, a number that rises in the order of start, file and
line. Tables are sorted by it, and -1 stands for no span.
"""

from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import Column, is_valid
from ..distributed.datasets import concatenate, set_columns
from ..distributed.partitioning import hash_numbers, hash_strings
from ..execution import Array
from .span_conventions import DISPOSITIONS, OFFSETS, OPERATION_NAME, ROUTING_KEYS
from .span_formats import KINDS, LINE_BITS
from .span_graph import MAX_ANCESTORS, MAX_SHARING_SPANS, OTHER_SIDE, SpanGraph, merge_duplicates
from .span_survey import SpanFacts
from .span_tables import (
    ATTRIBUTE_PREFIX,
    CREATES,
    PROCESSES,
    RECEIVES,
    SENDS,
    build_lists,
    find_first_rows,
    find_operations,
    find_values,
    flatten_lists,
    list_examples,
    list_spans,
    number_rows,
    spread_values,
    tabulate_spans,
)

IDENTITY = ("whole_trace", "id", "kind", "start")
"""The columns of an outline in which duplicates agree."""
_OTHER_SIDE = np.array([KINDS.index(OTHER_SIDE[kind]) if kind in OTHER_SIDE else -1 for kind in KINDS])


def read_columns(table: pa.Table, *names: str) -> list[Array]:
    """Return some columns without nulls as NumPy's arrays."""
    return [table[name].to_numpy() for name in names]


def hash_rows(*columns: Column) -> Array:
    """Return a non-negative hash of each row. A column holds Arrow's strings or NumPy's integers."""
    hashes = np.zeros(len(columns[0]), np.int64)
    for column in columns:
        hashes = hash_numbers(3 * hashes + 1 + (column if isinstance(column, np.ndarray) else hash_strings(column)))
    return hashes


def locate(values: Array, sought: Array) -> Array:
    """Return the index of each sought value among some rising values, or -1."""
    rows = np.searchsorted(values, sought)
    return np.where((rows < len(values)) & (np.append(values, [0])[rows] == sought), rows, -1)


def join_rows(sought: Array, values: Array, limit: int | None = None) -> tuple[Array, Array]:
    """Return the pairs (i, j) with `sought[i] == values[j]`, in order; for each i only the first `limit`."""
    # Number the distinct sought values from 0. A row of `values` gets the same code, or -1 if nobody seeks it.
    distinct = pc.dictionary_encode(pa.array(sought))
    sought_codes = np.asarray(distinct.indices)
    value_codes = np.asarray(pc.index_in(pa.array(values), distinct.dictionary).fill_null(-1))

    # Group the matching rows by their code. The sort is stable, so the rows of a group still rise.
    matching = np.flatnonzero(value_codes >= 0)
    grouped = matching[np.argsort(value_codes[matching], kind="stable")]
    group_sizes = np.bincount(value_codes[matching], minlength=len(distinct.dictionary))
    group_starts = np.cumsum(group_sizes) - group_sizes

    # Each i gets a run of pairs in the result, and the k-th pair of its run takes the k-th row of its group.
    run_sizes = np.minimum(group_sizes[sought_codes], limit or len(values))
    run_starts = np.cumsum(run_sizes) - run_sizes
    left = np.repeat(np.arange(len(sought)), run_sizes)
    shifts = group_starts[sought_codes] - run_starts  # from an index in the result to one in `grouped`
    right = grouped[np.arange(len(left)) + shifts[left]]
    return left, right


def is_producing(operation: Array) -> Array:
    """Return which operations create or send a message."""
    return np.asarray((operation == CREATES) | (operation == SENDS))


def is_consuming(operation: Array) -> Array:
    """Return which operations receive or process a message."""
    return np.asarray((operation == RECEIVES) | (operation == PROCESSES))


def is_fragment(spans: pa.Table) -> Array:
    """Return which rows are only late tags of one of Zipkin's spans."""
    return np.asarray(spans["is_zipkin"].to_numpy() & (spans["start"].to_numpy() == 0))


def apply_fragments(spans: pa.Table) -> pa.Table:
    """Give spans the tags of their fragments. The rows are in order of start in each file, and all stay in place."""
    if not (fragments := is_fragment(spans)).any():
        return spans
    is_affected = np.asarray(pc.is_in(spans["id"], spans["id"].filter(fragments).combine_chunks()))
    listed = enumerate(list_spans(spans.filter(is_affected)), 1)
    affected = [replace(span, serial=span.file << LINE_BITS | row) for row, span in listed]
    merge_duplicates(affected)
    names = {name: name.removeprefix(ATTRIBUTE_PREFIX) for name in spans.column_names if ATTRIBUTE_PREFIX in name}
    merged = concatenate([spans.filter(~is_affected), tabulate_spans(affected, names)])
    # Put the affected rows back in their places.
    return merged.take(np.argsort(np.argsort(is_affected, kind="stable")))


def find_processes(spans: pa.Table, facts: SpanFacts) -> tuple[pa.Table, Array]:
    """Return a table of `process`, `namespace` and `instance` as in events, and each span's row in it."""
    meanings = ("process", "service", "namespace", "instance")
    examples, rows = list_examples(spans, (), (name for one in meanings for name in facts.names.get(one, ())))
    processes = [facts.find_process(span.attributes) for span in examples]
    fields = pa.struct(dict.fromkeys(("namespace", "process", "instance"), pa.string()))
    return pa.Table.from_struct_array(pa.array([(*one.service, one.instance) for one in processes], fields)), rows


def outline_spans(spans: pa.Table, facts: SpanFacts) -> tuple[pa.Table, pa.Table]:
    """Return the outlines of spans that have an `address`, and those of their links, with the address of their span."""
    rows, parts = flatten_lists(spans["links"])
    links = _outline_holders(pa.table({"trace": parts["trace"], "id": parts["id"], "keys": parts["attributes"]}), facts)
    own = _outline_holders(spans, facts)
    keyed = np.flatnonzero(is_valid(links["key"]))[::-1]  # a span without a key takes that of its first link with one
    own["key"] = pc.coalesce(own["key"], spread_values(rows[keyed], links.pop("key").take(keyed), spans.num_rows))
    processes, process = find_processes(spans, facts)
    examples, example = list_examples(
        spans, ["failed"], ["error.type", *DISPOSITIONS, OPERATION_NAME, *facts.names["status"]]
    )
    own |= {name: spans[name] for name in ("address", "kind", "start", "end", "is_zipkin")}
    own |= {
        "whole_trace": hash_strings(spans["trace"]),
        "parent_id": np.where(np.asarray(pc.equal(spans["parent"], "")), -1, hash_strings(spans["parent"])),
        "operation": find_operations(spans),
        "process": hash_rows(*processes.columns)[process],
        "service": hash_strings(processes["process"])[process],
        "has_failed": np.array(list(map(SpanGraph([], facts).has_failed, examples)), bool)[example],
        "link_count": np.bincount(rows, minlength=spans.num_rows),
    }
    return pa.table(own), pa.table(links | {"address": spans["address"].take(rows)})


def _outline_holders(holders: pa.Table, facts: SpanFacts) -> dict[str, Column]:
    """Return the columns that spans and links share. `key` is set only if the spans about messages lack the key."""
    names = facts.names
    routing_key = find_values(holders, ROUTING_KEYS if names["channel"] else ())
    short_trace = pc.ascii_ltrim(pc.utf8_slice_codeunits(holders["trace"], -16), "0")  # the part that all tracers keep
    offset = find_values(holders, OFFSETS)
    return {
        "trace": hash_strings(short_trace),
        "id": hash_strings(holders["id"]),
        "message": find_values(holders, names["message"]),
        "offset": pc.if_else(pc.starts_with(offset, "-"), None, offset),
        "partition": find_values(holders, names["partition"]),
        "topic": pc.coalesce(pc.ascii_trim(find_values(holders, names["channel"]), ","), routing_key),
        "key": find_values(holders, () if facts.has_messaging_key else names["key"]),
    }


def drop_duplicates(outlines: pa.Table) -> pa.Table:
    """Return the first outline of each span."""
    if len(pc.unique(outlines["id"])) == outlines.num_rows:
        return outlines
    return outlines.take(np.sort(find_first_rows(number_rows(*outlines.select(IDENTITY).columns))))


def _look_up(outlines: pa.Table, trace: Array, id: Array) -> tuple[Array, Array]:
    """Return pairs (index of a reference, row of a span): by trace and id, or else the first two with the id alone."""
    traces, ids = read_columns(outlines, "trace", "id")
    reference, span = join_rows(hash_rows(trace, id), hash_rows(traces, ids), MAX_SHARING_SPANS)
    reference, span = (side[id[reference] == ids[span]] for side in (reference, span))
    rest = np.flatnonzero(np.bincount(reference, minlength=len(id)) == 0)
    others, by_id = join_rows(id[rest], ids, limit=2)
    return np.append(reference, rest[others]), np.append(span, by_id)


def _choose_first(chosen: Array, reference: Array, span: Array) -> None:
    """Set `chosen[r]` to the first span that is paired with the span reference r."""
    rows, first = np.unique(reference, return_index=True)
    chosen[rows] = span[first]


def resolve_references(outlines: pa.Table, links: pa.Table) -> tuple[pa.Table, pa.Table]:
    """Drop duplicates, and add addresses: each link's `target`, and each span's `parent`.

    A span's `outer` is its parent if that is around it in its process (see `SpanGraph.local_ancestors`).
    """
    outlines = drop_duplicates(outlines)
    address, trace, id, parent_id = read_columns(outlines, "address", "trace", "id", "parent_id")
    kind, service, process, operation = read_columns(outlines, "kind", "service", "process", "operation")
    links = links.filter(locate(address, links["address"].to_numpy()) >= 0)
    parent, target = np.full(len(address), -1), np.full(links.num_rows, -1)
    _choose_first(target, *_look_up(outlines, *read_columns(links, "trace", "id")))
    # Of spans with one id, prefer the other side (a server's client, a consumer's producer), then the same service.
    child, candidate = _look_up(outlines, trace, parent_id)
    order = np.lexsort((service[candidate] != service[child], kind[candidate] != _OTHER_SIDE[kind[child]]))
    order = order[child[order] != candidate[order]]
    _choose_first(parent, child[order], candidate[order])
    zipkin = np.flatnonzero(outlines["is_zipkin"].to_numpy())  # there, the two sides may share an id instead
    child, candidate = _look_up(outlines, trace[zipkin], id[zipkin])
    is_other_side = kind[candidate] == _OTHER_SIDE[kind[zipkin[child]]]
    _choose_first(parent, zipkin[child[is_other_side]], candidate[is_other_side])
    address = np.append(address, [-1])  # for the row -1
    outer = find_outer_spans(parent, process, operation)
    outlines = set_columns(outlines, parent=address[parent], outer=address[outer])
    links = set_columns(links, target=address[target]).drop_columns(["trace", "id"])
    return outlines.drop_columns(["trace", "whole_trace", "id", "parent_id", "service"]), links


def find_outer_spans(parent: Array, process: Array, operation: Array) -> Array:
    """Return the row of each span's parent if that is around it in its process, else -1."""
    is_around = (process[parent] == process) & ~(is_consuming(operation) & is_producing(operation[parent]))
    return np.where(is_around, parent, -1)


def list_ancestors(outer: Array, rows: Array) -> list[tuple[Array, Array]]:
    """Return, for each distance from 0, those `rows` that have a local ancestor so far away, and the ancestors."""
    levels = [(rows, rows)]
    while len(levels) <= MAX_ANCESTORS and len(rows):
        above = outer[levels[-1][1]]
        rows = rows[above >= 0]
        levels.append((rows, above[above >= 0]))
    return levels


def attach_references(spans: pa.Table, outlines: pa.Table, links: pa.Table) -> pa.Table:
    """Return the spans that `resolve_references` has kept, with their `parent_address` and their links' `targets`."""
    address = outlines["address"].to_numpy()
    if len(address) < spans.num_rows:
        spans = spans.take(locate(spans["address"].to_numpy(), address))
    rows, target = locate(address, links["address"].to_numpy()), links["target"].combine_chunks()
    return set_columns(spans, parent_address=outlines["parent"], targets=build_lists(rows, target, len(address)))
