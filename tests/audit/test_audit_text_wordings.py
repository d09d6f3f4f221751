"""`audit --sequence` on text: which lines are records, and when their difference leaves the answer open."""

import pytest

import precede
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import follow


@pytest.mark.parametrize(
    ("lines", "code"),
    [
        ("Got offset 1|Got offset 1|Got offset 2", 12),
        ("Done offset 1|Done offset 2|Already done offset 2|Already done offset 1|Already committed offset 2", 3),
        ("Done offset 1|Not done offset 3|Not committed offset 3|Not done offset 3|Done offset 3", 3),
        ("Got offset 1|Got offset 2|Got offset 3|Processing offset 2|Got offset 4", 3),
        ("Got offset=9 mac=24:6f:28:11:22:33|Got offset=3 mac=24:6f:28:44:55:66", 3),
        ("Got offset=9 from 2001:db8::10:20:31|Got offset=3 from 2001:db8::10:20:32", 3),
        ("[alert] Got offset=9|[notice] Got offset=3", 3),
        ("[info] Got offset=9|[debug] Got offset=3", 12),
        ("Got offset 1|Got offset 2|Processed offset 2|Processed offset 1", 12),
        ("Got offset 0|Done offset 0|Got offset 1|Failed at offset 1|Got offset 1|Done offset 1", 3),
        ("Got offset 1|ERROR Could not save offset 1|Got offset 2|Got offset 1", 3),
        ("offset=1 START|offset=1 END|offset=2 START|offset=2 END", 3),
        (">> offset=1|<< offset=1|>> offset=2|<< offset=2", 3),
        ("\u23f3 Offset -> 1|\u2705 Offset -> 1|\u23f3 Offset -> 2|\u2705 Offset -> 2", 3),
        ("[producer] offset=1|[producer] offset=2|[consumer] offset=1|[consumer] offset=2", 0),
        ("Done CREATED offset 2|Done PAID offset 1", 3),
        ("Got offset 5|Processing offset 4|Processing offset 5", 3),
        ("Got offset 1|a.TimeoutException: at offset 1|a.TimeoutException: at offset 1|Got offset 2", 0),
        ("c.Listener : Offset : 2|c.Listener : Offset : 1", 12),
        ("[t-0] Got offset 5|[t-1] Got offset 1|[t-0] Got offset 6", 3),
        ("Got executions-0 offset 5|Got executions-1 offset 1|Got executions-0 offset 6", 3),
        ("Received offset 1|Received offset 3|Message with no key received offset 2|Received offset 4", 3),
        ("Received offset 1|Received offset 3|Tombstone will be processed offset 2|Received offset 4", 3),
        ("Processed offset 1|Waiting for processing of offset 2|Processed offset 2", 0),
        ("Got offset 1|Got offset 2|Waiting on processing of offset 2|Waiting on processing of offset 1", 3),
        ("Got offset 2|Waiting on processing of offset 1", 3),
        ("Got offset 1|Got offset 2|It will be processed, offset 2|It will be processed, offset 1", 3),
        ("Got offset=binlog:3:100|Got offset=binlog:4:4|Got offset=binlog:3:200", 3),
        ("Got offset=t/0/5|Got offset=t/1/1|Got offset: t:0:6", 3),
        ("Got offset=t/0/5|Got offset=t/1/1|Got offset: t:0:4", 12),
        ("Got Offset:+5|Got Offset:+4", 12),
        ("[worker-0] Got offset 5|[worker-1] Got offset 1", 3),
        ("Got offset 1|Completed commit of offset 1|Got offset 2|Completed commit of offset 1", 3),
        ("Got offset 1|WARN Got offset 3|Got offset 2", 12),
        ("Sent offset 1|Sent offset 2|Got offset 1|Got offset 2", 0),
        ("Got offset 1|Backlog ends at offset 90|Got offset 2", 3),
        ("Got offset 1|Got offset 3|Replaying batch starting at offset 2", 3),
        ("Got offset 1|Got latest offset 3|Got offset 2", 3),
        ("Got offset 1|Got last offset 9, end offset 100|Got last offset 19, end offset 100", 3),
        ("Got offset=1|Got offset=1 (last offset=0)|Got offset=2", 3),
        ("Got offset 3|Skipping stale event offset=2, last offset=3|Skipping stale event offset=1, last offset=3", 3),
        *(
            (f"Got offset 3|{words} offset 2|{words} offset 1|{words} offset 1|Got offset 4", 3)
            for words in ("Duplicate ignored", "Skipping", "Discarded", "Buffering")
        ),
        ("message at offset 0:  = one!|message at offset 1:  = two!|message at offset 0:  = one!", 12),
        ("message at offset 0:  = one!|message at offset 1:  = sent|message at offset 2:  = done", 0),
        ("Got offset 1|Got offset 2|Stopping partition consumer at offset -1|Starting consumer at offset 0", 3),
        ("Got offset 1|Got offset 2|Consumer stopped at offset 0", 3),
        ("Start processing offset 2|Start processing offset 1", 12),
        ("Marking t/0:7 as processed|Marking t/1:1 as processed|Marking t/0:7 as processed", 12),
        ("Marking t/0:7 as processed|Committing t/0:3|Marking t/1:1 as processed|Marking t/0:8 as processed", 3),
        ("Got offset 1|Marking offset 0|Got offset 2", 3),
        ("$ cli -offset oldest|t/0/5  DATA-1|t/1/1  DATA-2|t/0/6  DATA-3", 0),
        ("t/0/5  DATA-1|t/1/1  DATA-2|t/0/4  DATA-3", 3),
        ("Got offset 1|Got offset 2|t/0/5 is open|t/0/4 is open", 0),
        ("Got offset 1|Skipping tombstone at offset 2|Got offset 3", 0),
        ("Got offset 1|Got offset=3, offset=0|Got offset 2", 3),
        ("Got offset 1|Got offset=2 (offset=2)", 0),
        ("Got offset: 999 / a|Got offset: 1,000 / a|Got offset: 1,001, late", 0),
        ("Got offset=(7,9,-1,-1)|Got offset=(7,10,-1,-1)|Got offset=(8,0,-1,-1)", 0),
        ("Got offset=1|Done Offset: 1|Got offset=2|Done Offset: 2", 0),
        ("Got Offset-2|Got Offset-1", 12),
        ("Got kafka_receivedTopic=t offset=2|Got kafka_receivedTopic=u offset=1|Got kafka_receivedTopic=t offset=3", 0),
        ("Batch:|  offset: 1, size: 7|  offset: 3, size: 7|  offset: 2, size: 7", 12),
        ("Got offset 1|Got offset ~ 3|Got offset 2", 3),
        ("Got offset 1|Got offset: t ~3|Got offset 2", 3),
        ("Got offset 1|Got partition/offset t/0/3|Got offset 2", 3),
        ("Got offset 1|Resetting offset for t-0|The offset is unknown|Got offset 2", 0),
        ("Got offset 1|Got offset 2|Still empty at offset 3|Still empty at offset 3", 3),
        ("Got queueId=0 offset=5|Got queueId=1 offset=1|Got queueId=0 offset=6", 0),
        ("queueId=0 offset=5|queueId=1 offset=1|queueId=0 offset=6", 0),
        ("Got brokerName=a queueId=0 offset=5|Got brokerName=b queueId=0 offset=1", 3),
        ("Got queueId=0 offset=5|Got queueId=1 offset=1|Got queueId=0 offset=4", 12),
        (
            "Got brokerName=a, queueId=0 offset=5|Got brokerName=b, queueId=0 offset=1|"
            "Got brokerName=a, queueId=0 offset=6",
            0,
        ),
        ("Got source=t-0 offset=5|Got source=t-1 offset=1", 3),
        ("Got offset=1 slot=1|Got offset=1 slot=2|Got offset=2 slot=3", 3),
        ("P0 got offset 5|P1 got offset 1", 3),
        ("Got t/0 offset 5|Got t/1 offset 1", 3),
        ("Got offset 5 of shard 0|Got offset 1 of shard 1", 3),
        ("Got offset 5 in 3 ms key=a-1 size=7|Got offset 1 in 4 ms key=a-2 size=8", 12),
        ("Got offset 1|Got offset 2|Replaying batch at offset 1|Got offset 3", 3),
        ("Got offset 1|Got offset 2|Got offset 2 once more|Got offset 3", 3),
        ("Got offset 1|Got offset 2|Got offset 1 again|Got offset 2 again", 3),
        ("Got offset 1|Got offset 2|Replayed offset 1|Replayed offset 2", 3),
        ("Got offset 1|Got offset 2|Processing offset 1|Processing offset 2", 0),
        ("Got offset 1|Got offset 1|Backlog ends at offset 90", 12),
        ("Got offset 1|Got offset 2|Saved offset 2|Saved offset 1", 3),
        ("Processed offset 1|Offset 3 will be processed later|Processed offset 2|Processed offset 3", 3),
        ("Got partition 0 offset 1|Backlog ends at offset 90|Got partition 0 offset 2", 3),
        ("Reading partition 0|Got offset 5|Got offset 6|Reading partition 1|Got offset 1", 3),
        ("Own partition 0|offset: 5|partition: 0|offset: 1|partition: 1|offset: 6|partition: 0", 0),
        ("Got m1 offset 1|Got m2 offset 2|Got m4 offset 4|Got m3 offset 3|Got m5 offset 5", 12),
        ("Got p1 offset 7|Got p2 offset 2|Got p4 offset 4|Got p3 offset 9|Got p5 offset 5", 3),
        ("Got [{offset: 1, a: x}, {offset: 3, a: y}]|Got [{offset: 4, a: z}]", 0),
        ("Got [{offset: 1, a: x}, {offset: 3, a: y}]|Got [{offset: 2, a: z}]", 3),
        ("Got [R(partition=0, offset=5), R(partition=1, offset=1)]|Got [R(partition=0, offset=6)]", 0),
        ('Got partition=0 [{"offset":2},{"offset":1}]', 12),
        ('Got {"offset":1}|Got {"offset":3}|{"offset":2,"ke', 3),
        ("Got {|  offset: 1|}|Got {|  offset: 3|}|Got {|  offset: 2", 3),
    ],
)
def test_several_lines_about_one_message(tmp_path, monkeypatch, lines, code):
    log = write_log(tmp_path, lines.replace("|", "\n") + "\n")
    assert precede.audit(log, sequence="offset").exit_code == code
    assert follow(monkeypatch, log, sequence="offset").exit_code == code


@pytest.mark.parametrize(
    ("lines", "code"),
    [
        # Where the consumer sends its result is not where the record came from.
        ("Got offset 2|Passed on to topic=a|Got offset 1|Passed on to topic=b|Got offset 3|Passed on to topic=a", 3),
        ("Got offset 2|Wrote partition=0|Got offset 1|Wrote partition=1|Got offset 3|Wrote partition=0", 3),
        ("Polling topic a|Got offset 2|Polling topic b|Got offset 1|Polling topic a|Got offset 3", 3),
        ("Done offset=2, copied to topic a|Done offset=1, copied to topic b|Done offset=3, copied to topic a", 3),
        ("Done offset=2 into topic a partition 0|Done offset=1 into topic a partition 1|Done offset=3", 3),
        ("Moved to topic a: offset=2|Moved to topic b: offset=1|Moved to topic a: offset=3", 3),
        ("Added to partition 0 at offset 2|Added to partition 1 at offset 1|Added to partition 0 at offset 3", 0),
        # A word of bookkeeping may be one of the business.
        ("Seat booked offset=1|Seat booked offset=3|Seat assigned offset=2", 3),
        ("Login handled offset=1|Login handled offset=3|Reset link handled offset=2", 3),
        ("Login handled offset=1|Token revoked offset=2|Token revoked offset=2|Login handled offset=3", 3),
        ("Got offset 5|Fetcher - Resetting to offset 0|Consumer successfully committed offset 2|Got offset 6", 3),
        # Each message takes several steps in one wording.
        ("Done offset=1 by=mail|Done offset=1 by=audit|Done offset=2 by=mail|Done offset=2 by=audit", 3),
        ("Wrote item 1 partition=0 offset=7|Wrote item 2 partition=0 offset=7|Got partition=0 offset=8", 3),
        ("Done offset=2 by=mail|Done offset=2 by=audit|Done offset=1 by=mail|Done offset=1 by=audit", 12),
        ("Done offset=1 took=3|Done offset=1 took=4|Done offset=2 took=5|Done offset=2 took=6", 12),
        # A warning may be about a record that was taken.
        ("Applied offset 1|Applied offset 3|WARN Applied offset 2 at the third retry", 3),
        ("Consumed offset 1|Consumed offset 3|WARN Consumed offset 2, which is not the next", 3),
        ("Handled offset 1|Handled offset 3|WARN Handled exception at offset 2", 3),
        # Only the acknowledgements show when the work ended.
        ("Got offset 1|Got offset 2|Acked offset 2|Acked offset 1", 3),
        ("Got offset 1|Got offset 2|Acked offset 1|Acked offset 2", 0),
        ("Done offset 1|Done offset 2|Acked offset 2|Acked offset 1", 0),
        ("[ntainer#0-0-C-1] Got offset 50|[ntainer#0-1-C-1] Got offset 7|[ntainer#0-0-C-1] Got offset 51", 3),
        ("Done offset 1|Done offset 2|Done with 2, last offset 2|Done with 2, last offset 2|Done offset 3", 3),
    ],
)
def test_no_verdict_that_another_reading_contradicts(tmp_path, monkeypatch, lines, code):
    log = write_log(tmp_path, lines.replace("|", "\n") + "\n")
    assert precede.audit(log, sequence="offset").exit_code == code
    assert follow(monkeypatch, log, sequence="offset").exit_code == code


@pytest.mark.parametrize(
    ("lines", "word", "code"),
    [
        ("Got offset 1|Got offset 2|Acked offset 2|Acked offset 1", "acked", 12),
        ("Got offset 1|Got offset 2|Acked offset 2|Acked offset 1", "got", 0),
        ("Done offset=1 by=mail|Done offset=1 by=audit|Done offset=2 by=mail|Done offset=2 by=audit", "audit", 0),
    ],
)
def test_the_word_of_the_lines_that_count_settles_it(tmp_path, lines, word, code):
    log = write_log(tmp_path, lines.replace("|", "\n") + "\n")
    assert "--deliver WORD" in precede.audit(log, sequence="offset").as_json()["answer"]
    assert precede.audit(log, sequence="offset", deliver=word).exit_code == code


@pytest.mark.parametrize(
    ("first", "again", "code"),
    [
        ("index=1 enqueued=17", "index=2 enqueued=18", 3),
        ("action:SUCCESS", "action:SUCCESS", 12),
        ("state=lost", "", 3),
    ],
)
def test_only_a_possible_status_keeps_a_repeat_from_being_a_violation(tmp_path, first, again, code):
    log = write_log(tmp_path, f"Got key=a seq=1 {first}\nGot key=a seq=1 {again}\nGot key=a seq=2 {again}\n")
    assert precede.audit(log, sequence="seq", key="key").exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize(("middle", "code"), [("Got t/0:5", 12), ("Duplicate ignored t/0:5", 3)])
def test_another_wording_in_the_middle_of_a_long_log_leaves_a_step_back_undecided(tmp_path, middle, code):
    lines = [f"Got t/0:{n} {'.' * 80}\n" for n in range(10, 3200)]
    lines.insert(2100, f"{middle} {'.' * 80}\n")
    assert precede.audit(write_log(tmp_path, "".join(lines)), sequence="offset").exit_code == code


def test_the_report_names_the_lines_that_count(tmp_path):
    log = write_log(tmp_path, "Received offset 1\nReceived offset 2\nFully processed offset 1\n")
    first = precede.audit(log, sequence="offset").as_json()["logs"][0]["first_record"]
    assert (first["line"], first["values"]["wording"]) == (3, "`fully processed`")


@pytest.mark.parametrize(
    "line",
    [
        "redelivered:{again} | seq:{n}",
        "Got 'seq:{n} data:\"x\"{mark}'",
        "Stored order seq={n}{attempt}",
        "Received seq={n}{note}",
        "Acked: Pair {{ Seq = {n}, Consumer = {count} }}. Num delivered: 1",
        "Got seq={n}, value = hello {count}",
        "01/Mar/2026:10:00:1{count} +0000 saved seq={n}",
        "watcher new seq for carts: {n}",
        "Update seq: {n} from Room{{seq=55, open=true}}",
    ],
)
@pytest.mark.parametrize(("numbers", "repeats"), [((1, 2, 3, 4, 5, 6, 7), []), ((1, 2, 3, 2, 3, 4, 5), [4, 5])])
def test_marks_counters_and_phrases_do_not_hide_a_repeat(tmp_path, line, numbers, repeats):
    lines = []
    for count, n in enumerate(numbers, 1):
        again = n < count and count < 6
        marks = {"mark": " redelivered:true ", "attempt": ", attempt=2", "note": " (redelivered)"}
        marks = {name: mark if again else " " for name, mark in marks.items()}
        lines.append(line.format(n=n, count=count, again=str(again).lower(), **marks) + "\n")
    found = precede.audit(write_log(tmp_path, "".join(lines)), sequence="seq").as_json()
    assert (found["exit_code"], [one["line"] for one in found["findings"]]) == (12 if repeats else 0, repeats)


@pytest.mark.parametrize(
    "text",
    [
        "Got seq for carts: 7\nGot seq for users: 3\nGot seq for carts: 8\n",
        "".join(f"Got seq=1 consumer={n}\n" for n in range(1, 7)),
        "".join(f"Got {at} seq={n}\n" for at, n in enumerate((3, 5, 8, 4, 6, 9))),
        "Acked seq=1\nAcked seq=1\nAcked seq=2\nAcked seq=2\n",
    ],
)
def test_what_may_be_a_key_a_consumer_or_a_partition_leaves_the_answer_open(tmp_path, text):
    assert precede.audit(write_log(tmp_path, text), sequence="seq").exit_code == 3


def repeat_line(line, positions):
    return "".join(line.format(n) + "\n" for n in positions)


TWO_TOPICS = "Took key=a offset=7{0}\nIts topic: mail\nTook key=a offset={0}\nIts topic: sms\n"
TWO_LOGGERS = "{0} Received offset=7{{0}}\n{1} Received offset={{0}}"
PRINTED_OBJECT = "[shop::{}] Received Job {{\n        id: x,\n    }}, partition: 0, offset: {}\n"
UNCLEAR = {
    "two classes": (repeat_line(TWO_LOGGERS.format("INFO MailListener -", "INFO SmsListener -"), range(4)), {}),
    "partitions that begin like a counter": (
        "".join(f"Reading P{p} offset={50 * p}\n" for p in range(5))
        + "".join(f"Received P{p} offset={50 * p + n}\n" for n in range(2) for p in range(5)),
        {},
    ),
    "two tags": (repeat_line(TWO_LOGGERS.format("[mail]", "[sms]"), range(4)), {}),
    "two modules": ("".join(map(PRINTED_OBJECT.format, ("mail", "sms", "mail"), (2, 7, 3))), {}),
    "topics on the next line": (repeat_line(TWO_TOPICS, range(4)), {}),
    "topics and a key": (repeat_line(TWO_TOPICS, range(4)), {"key": "key"}),
    "progress": (repeat_line("Got offset={}", range(5)) + repeat_line("Handled up to offset={}", (1, 3, 2, 4)), {}),
    "workers": (repeat_line("Got offset for worker-1: 5{0}\nGot offset for worker-2: {0}", range(4)), {}),
    "commits": (repeat_line("Chunk committed offset={} retries=0", (5, 9, 9, 12)), {}),
    "two steps": (repeat_line("Mail offset={0} delivered=false\nMail offset={0} delivered=true", range(4)), {}),
    "a retry": (
        "Mail offset=0 delivered=false\n" + repeat_line("Mail offset={} delivered=true", range(5)),
        {},
    ),
    "two rare partitions": (
        repeat_line("Got offset={}", (7, 1, 8, 2)) + "Got partition=0 offset=9\nIdle partition=1\n",
        {},
    ),
    "types of events, or of streams": ("OrderPaid handled offset=3\nOrderMade handled offset=2\n", {}),
    "two classes of one topic": ("MailJob: got topic=a offset=3\nSmsJob: got topic=a offset=2\n", {}),
    "an announcement": ("reader new offset 0\n" + repeat_line("reader item offset {}", range(5)), {}),
    "a rare line first": ("Cache miss offset=0\n" + repeat_line("Cache hit offset={}", range(5)), {}),
}


@pytest.mark.parametrize("case", UNCLEAR)
def test_a_log_with_two_readings_gets_no_verdict(tmp_path, case):
    text, options = UNCLEAR[case]
    assert precede.audit(write_log(tmp_path, text), sequence="offset", **options).exit_code == 3


@pytest.mark.parametrize(
    ("lines", "field", "code"),
    [
        ("Got partition=4 offset=1|Got offset=2|Got offset=50|Got offset=3", "partition=", 12),
        ("Got offset=5 part=1|Got offset=1 part=2|Got offset=6 part=1", "partition=part", 0),
        ("Got offset=5 targetPartition=1|Got offset=1 targetPartition=2|Got offset=6 targetPartition=1", "text=", 12),
    ],
)
def test_only_the_user_knows_a_partition_that_has_an_unusual_name_or_none(tmp_path, lines, field, code):
    log = write_log(tmp_path, lines.replace("|", "\n") + "\n")
    assert [precede.audit(log, sequence="offset", field=one).exit_code for one in ((), field)] == [3, code]


@pytest.mark.parametrize(
    ("line", "key"),
    [
        ("Got kafka_receivedPartitionId={p}, kafka_receivedTopic=t, offset={n}", "kafka_receivedTopic"),
        ("Got brokerName=a, queueId={p}, offset={n}", "brokerName"),
        ("PartitionReader got key=a from orders-{p} at offset {n}", "key"),
    ],
)
def test_the_notation_of_a_partition_does_not_hide_the_key(tmp_path, line, key):
    log = write_log(tmp_path, "".join(line.format(p=p, n=n) + "\n" for p, n in ((0, 5), (1, 1), (0, 6))))
    found = precede.audit(log, sequence="offset", key=key).as_json()
    assert (found["exit_code"], found["lanes"]) == (0, 2)


def write_two_streams(tmp_path, line, offsets=(5, 1, 6, 2)):
    """Write lines in which `<s>` is 0 and 1 by turns, and `<n>` the offset."""
    lines = (line.replace("<s>", str(index % 2)).replace("<n>", str(n)) for index, n in enumerate(offsets))
    return write_log(tmp_path, "\n".join(lines) + "\n")


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("Received topicPartition=orders-<s> offset=<n>", "offset"),
        ("Received partition_number=<s> offset=<n>", "offset"),
        ("Received receivedPartition=<s> offset=<n>", "offset"),
        ("Received topicName=t<s> partition=0 offset=<n>", "offset"),
        ("Received kafkaTopic=t<s> partition=0 offset=<n>", "offset"),
        ("Received [kafka_offset: <n>, kafka_receivedPartitionId: <s>, kafka_receivedTopic: t]", "kafka_offset"),
        ('Received {"kafka_offset":<n>,"kafka_receivedPartitionId":<s>}', "kafka_offset"),
        ('Received headers={"kafka_offset":<n>,"kafka_receivedPartitionId":<s>}', "kafka_offset"),
        ('Received data={"topicPartition":"orders-<s>","offset":<n>}', "offset"),
        ('Received payload: {"topicName":"t<s>","partition":0,"offset":<n>}', "offset"),
        ('Received payload: {"partition":<s>,"offset":<n>}', "offset"),
        ("level=info msg=received topicPartition=orders-<s> offset=<n>", "offset"),
        ('{"topicName":"t<s>","partition":0,"offset":<n>}', "offset"),
    ],
)
def test_the_other_usual_names_of_a_partition_and_a_topic(tmp_path, line, name):
    logs = (((5, 1, 6, 2), False), ((5, 1, 6, 3), True), ((5, 1, 4, 2), False))
    found = [precede.audit(write_two_streams(tmp_path, line, one), sequence=name, gaps=gaps) for one, gaps in logs]
    assert [one.exit_code for one in found] == [0, 12, 12]


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ('Received data={"part":<s>,"offset":<n>}', 3),
        ('Received headers={"part":<s>,"offset":<n>}', 3),
        ('Received data={"part":<s>,"at":{"offset":<n>}}', 3),
        ('Received offset=<n> payload={"part":<s>,"topicName":"t<s>"}', 12),
    ],
)
def test_a_payload_may_name_a_stream_only_if_it_holds_the_position(tmp_path, line, code):
    assert precede.audit(write_two_streams(tmp_path, line), sequence="offset").exit_code == code


@pytest.mark.parametrize(
    ("line", "options", "code"),
    [
        ("Received topic=orders p={} offset={}", {}, 3),
        ("Received key=a tp=orders-{} offset={}", {"key": "key"}, 3),
        ("Received partition=0 items={} offset={}", {}, 12),
        ("Received p=0 items={} offset={}", {"field": "partition=p"}, 12),
        ("Received topic=orders items={} offset={}", {"field": "partition="}, 12),
        ("Received key=a items={} version={}", {"sequence": "version", "key": "key"}, 12),
    ],
)
def test_a_small_number_that_never_recurs_may_be_the_missing_partition(tmp_path, line, options, code):
    rows = ((3, 412), (0, 398), (5, 405), (1, 377), (4, 420), (2, 391))
    log = write_log(tmp_path, "".join(line.format(*row) + "\n" for row in rows))
    assert precede.audit(log, **{"sequence": "offset"} | options).exit_code == code


def test_no_parser_is_shown_that_would_lose_the_meaning_of_a_field(tmp_path):
    log = write_two_streams(tmp_path, "Received p=<s> offset=<n>")
    found = precede.audit(log, sequence="offset", field="partition=p").as_json()
    assert (found["exit_code"], found["logs"][0]["first_record"]["parser"]) == (0, None)


def test_the_report_on_logfmt_says_which_fields_set_streams_apart(tmp_path):
    log = write_two_streams(tmp_path, "topic=orders p=<s> offset=<n>")
    report = str(precede.audit(log, sequence="offset"))
    assert "with `offset` as sequence, `topic` as channel\n  other fields: p" in report
    assert precede.audit(log, sequence="offset", field="partition=p").exit_code == 0


def test_other_does_not_drop_a_record_for_the_value_of_a_field(tmp_path):
    text = "Handled seq=1 state=sold\nHandled seq=3 state=sold\nHandled seq=2 state=open\n"
    assert precede.audit(write_log(tmp_path, text), sequence="seq", other="open").as_json()["records"] == 3


PLAIN = {
    "short levels": ("[INF] Got offset=3\n[WRN] Got offset=2\n", (12, 1, 0)),
    "a module with a telling name": (repeat_line("INFO shop::stats: handled offset={}", (1, 3, 2)), (12, 1, 0)),
    "no offset yet": ("Topic offset -1001\n" + repeat_line("Offset: {}", (7, 8, 9)), (0, 0, 0)),
    "two levels": ("[info] Got offset=1\n[info] Got offset=3\n[debug] Got offset=2\n", (12, 1, 0)),
    "one module": ("".join(PRINTED_OBJECT.format("mail", n) for n in (2, 7, 3)), (12, 1, 0)),
    "an empty value": ("text: , offset: 0\ntext: a1, offset: 1\ntext: a2, offset: 2\n" * 2, (12, 0, 3)),
    "failure in the payload": (repeat_line("Got offset={} payload {{card failed twice}}", (1, 2, 2)), (12, 0, 1)),
}


@pytest.mark.parametrize("case", PLAIN)
def test_an_irregular_line_does_not_keep_a_plain_log_open(tmp_path, case):
    text, expected = PLAIN[case]
    found = precede.audit(write_log(tmp_path, text), sequence="offset").as_json()
    assert (found["exit_code"], found["regressions"], found["repeats"], found["doubts"]) == (*expected, [])


def test_a_parser_with_the_topic_settles_a_log_of_two_listeners(tmp_path):
    log = write_log(tmp_path, UNCLEAR["two tags"][0])
    parser = r"\[(?<topic>\w+)\] Received offset=(?<offset>\d+)"
    found = precede.audit(log, sequence="offset", parser=parser).as_json()
    assert (found["exit_code"], found["lanes"], found["records"]) == (0, 2, 8)
