"""OpenTelemetry's new attribute names mean what the old ones do, also side by side in one log."""

import inspect
import re

import pytest
from opentelemetry.semconv._incubating.attributes import messaging_attributes

import precede
from precede.checker.audit.readers import span_interpretation
from precede.checker.audit.readers.span_conventions import list_spellings
from tests.common.fixtures.audit_logs import write_log
from tests.common.fixtures.messaging_spans import CLUSTER_A, format_spans, handle, send

with_any_names = pytest.mark.parametrize("old", [(), ("shop",), ("ledger",), ("shop", "ledger")], ids=str)


def in_rabbit(id, queue="", **more):
    names = {"messaging.system.name": "rabbitmq", "rabbitmq.destination.routing_key": "order"}
    return names | {"messaging.message.id": id, "messaging.destination.name": f"shop:order{queue}"} | more


def at_offset(offset, cluster="a"):
    place = {"kafka.cluster.id": cluster, "messaging.destination.partition.id": 0, "kafka.offset": offset}
    return CLUSTER_A | place | {"kafka.message.key": "k"}


SENDS = send(1, 0, in_rabbit("a")), send(2, 100, in_rabbit("b"))


def test_the_table_has_every_renaming_of_the_installed_conventions():
    source = inspect.getsource(messaging_attributes)
    renamed = re.findall(r'Final = \(?\s*"([\w.]+)"\s*\)?\n"""\nDeprecated: [^`\n]*`([\w.]+)`', source)
    assert ("messaging.system", "messaging.system.name") in renamed
    assert len(renamed) == len(re.findall(r"Final = [^=]*?Deprecated: [^\n]*`", source))
    assert [(old, new) for old, new in renamed if old not in list_spellings(new)] == []


@with_any_names
@pytest.mark.parametrize(("starts", "code"), [((200, 600, 500, 400), 12), ((200, 300, 400, 500), 0)])
def test_each_queue_of_a_service_has_its_own_order(tmp_path, old, starts, code):
    copies = [(1, "a", ":book"), (2, "b", ":book"), (1, "a", ":mail"), (2, "b", ":mail")]
    handlers = [handle(3 + n, starts[n], link, in_rabbit(id, queue)) for n, (link, id, queue) in enumerate(copies)]
    assert precede.audit(write_log(tmp_path, format_spans(*SENDS, *handlers, old=old))).exit_code == code


@with_any_names
@pytest.mark.parametrize("key", [None, "kafka.message.key", "messaging.kafka.message.key"])
def test_offsets_connect_spans_without_links(tmp_path, old, key):
    sends = send(1, 0, at_offset(7)), send(2, 100, at_offset(8))
    text = format_spans(*sends, handle(3, 200, None, at_offset(8)), handle(4, 300, None, at_offset(7)), old=old)
    result = precede.audit(write_log(tmp_path, text), key=key)
    assert (result.exit_code, result.json["executions"][0]["violations"][0]["key"]) == (12, "k")


@pytest.mark.parametrize("old", [(), ("ledger",)], ids=str)
@pytest.mark.parametrize(("other", "code"), [("west", 0), ("east", 12)])
def test_offsets_count_within_their_cluster_under_either_name(tmp_path, old, other, code):
    places = at_offset(900, "east"), at_offset(5, other), at_offset(901, "east")
    text = format_spans(*(handle(n, 100 * n, None, place) for n, place in enumerate(places, 1)), old=old)
    assert precede.audit(write_log(tmp_path, text), sequence="kafka.offset").exit_code == code


@pytest.mark.parametrize("in_columns", [False, True])
@pytest.mark.parametrize("name", ["rabbitmq.vhost.name", "rabbitmq.cluster.name"])
@pytest.mark.parametrize(("second", "early"), [("eu", 1), ("us", 0), ("", 1)])
def test_queues_of_one_name_are_told_apart_by_their_broker(tmp_path, monkeypatch, in_columns, name, second, early):
    if in_columns:
        monkeypatch.setattr(span_interpretation, "MIN_COLUMN_SPANS", 0)
    a, b = in_rabbit("a", ":mail", **{name: "eu"}), in_rabbit("b", ":mail", **{name: second})
    log = write_log(tmp_path, format_spans(*SENDS, handle(3, 200, 2, b), handle(4, 300, 1, a)))
    assert precede.audit(log, key="rabbitmq.destination.routing_key").json["executions"][0]["early_deliveries"] == early
