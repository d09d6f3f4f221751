"""`--sequence` and `--key` alone read an application's own log, whole and with --follow."""

import re
from pathlib import Path

import pytest

import precede
from precede.checker.support.errors import EnvironmentProblem, UsageError
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import assert_same, follow

CASES = Path(__file__).parents[1] / "cases" / "logs"
TRACE = "java.lang.IllegalStateException: closed\n\tat com.shop.Mail.send(Mail.java:42)\n\t... 7 more\n"
STYLES = {
    "log4j": "2026-07-19 18:08:<s>,303 INFO  [pool-1-thread-<s>] c.s.Listener - Processed topic=t partition=<p> "
    "offset=<n> key=<k>\n2026-07-19 18:08:<s>,304 INFO  [main] c.s.Listener - Committed offset 99\n" + TRACE,
    "logback": "18:08:<s>.303 [c-<p>] INFO  c.s.L - Received key <k> from partition <p> at offset <n>\n"
    "18:08:<s>.304 [c-<p>] DEBUG c.s.L - Processing key <k> from partition <p> at offset <n>\n"
    "18:08:<s>.305 [c-<p>] INFO  o.a.k.F - [Consumer groupId=g] Resetting offset for partition t-0 to offset 0.\n",
    "spring": "2026-07-19T18:08:<s>.303+02:00  INFO 41 --- [ntainer#0-0-C-1] c.s.L : Got ConsumerRecord(topic = t, "
    "partition = <p>, leaderEpoch = 0, offset = <n>, CreateTime = 5, serialized key size = 2, key = <k>, value = x)\n"
    "2026-07-19T18:08:<s>.304+02:00  INFO 41 --- [ntainer#0-0-C-1] c.s.L : Mail sent\n",
    "python": "INFO:consumer:Received message: partition: <p>, offset: <n>, key: b'<k>'\nDEBUG:kafka:Sending request\n",
    "python with a time": "2026-07-19 18:08:<s>,303 - shop - INFO - Handling t [<p>] at offset <n> with key <k>\n"
    "2026-07-19 18:08:<s>,403 - shop - INFO - Finished handling t [<p>] at offset <n> with key <k>\n",
    "zap": '2026-07-19T18:08:<s>.303+0200\tINFO\tshop/main.go:42\tmessage claimed\t{"partition": <p>, "offset": <n>, '
    '"key": "<k>"}\n2026-07-19T18:08:<s>.303+0200\tINFO\tshop/main.go:50\theartbeat\n',
    "zap as JSON": '{"level":"info","ts":17800000<s>.1,"msg":"received","partition":<p>,"offset":<n>,"key":"<k>"}\n'
    '{"level":"info","ts":17800000<s>.2,"msg":"processed","partition":<p>,"offset":<n>,"key":"<k>","took":<s>}\n',
    "logrus": 'time="2026-07-19T18:08:<s>Z" level=info msg="Consumed partition=<p> offset=<n> key=<k>"\n'
    'time="2026-07-19T18:08:<s>Z" level=info msg="sending heartbeat"\n',
    "logrus on a terminal": "INFO[00<s>] Message received       key=<k> offset=<n> partition=<p>\n",
    "glog": "I0719 18:08:<s>.303000    4100 consumer.go:88] got message from t-<p> at offset <n>, key: <k>\n",
    "serilog": '[18:08:<s> INF] Consumed message Key: "<k>", Partition: [<p>], Offset: <n>\n[18:08:<s> INF] Idle\n',
    "node": "received { topic: 't', partition: <p>, offset: '<n>', key: '<k>' }\n",
    "node in several lines": "{\n  partition: <p>,\n  offset: '<n>',\n  key: '<k>',\n  value: { a: 1 }\n}\n",
    "pino-pretty": '[18:08:<s>.303] INFO (41): received\n    partition: <p>\n    offset: "<n>"\n    key: "<k>"\n'
    '[18:08:<s>.403] INFO (41): processed\n    partition: <p>\n    offset: "<n>"\n    key: "<k>"\n',
    "json in text": 'Jul 19 18:08:<s> box a[7]: got {"key":"<k>","partition":<p>,"offset":<n>,"v":{"offset":1}}\n',
    "kafka-go": "2026/07/19 18:08:<s> initializing reader for partition <p> of a-topic starting at offset 8\n"
    "2026/07/19 18:08:<s> message at topic/partition/offset a-topic/<p>/<n>: key=<k>\n"
    "2026/07/19 18:08:<s> no messages received from kafka in time for partition <p> of a-topic at offset 15\n",
    "dotnet": "2026-07-19 18:08:<s>.2057|INFO|Worker|Consumed from Topic=t, Partition=<p>, Offset=<n>, Key=<k>\n"
    "2026-07-19 18:08:<s>.9248|INFO|Worker|Reached end of topic t partition <p>, next message will be at offset 15\n",
    "producer first": "Sent key=<k> partition=<p> offset=<n>\nReceived key=<k> partition=<p> offset=<n>\n",
    "number sign": "Processing message. Key: <k>, Partition #: <p>, Offset #: <n>. Contents: x\n",
    "spring's coordinates": "18:08:<s>.303 DEBUG o.s.k.l.Adapter - Processing [t-<p>@<n>] key=<k>\n",
    "confluent for Go": "% Message on t[<p>]@<n>: key=<k>\n",
    "confluent for .NET": "info: Shop.Worker[0]\n      Consumed message with key '<k>' at: 't [[<p>]] @<n>'.\n",
    "go struct": "2026/07/19 18:08:<s> got &{Key:<k> Value:[1 2] Topic:t Partition:<p> Offset:<n>}\n",
    "key before a colon": 'Got one for key <k>: {"partition": <p>, "offset": <n>}\n',
    "rust": '[2026-07-19T18:08:<s>Z INFO  shop] key: Some("<k>"), topic: t, partition: <p>, offset: <n>\n',
    "ruby": 'I, [2026-07-19T18:08:<s>.3 #7]  INFO -- : got {"partition"=><p>, "offset"=><n>, "key"=>"<k>"}\n',
    "dashes": "18:08:<s> Consumed record. Key - <k>, Partition - <p>, Offset - <n>\n",
    "stray spaces": "Consumed key= <k> partition =<p> offset :<n>\n",
    "parentheses": "Message claimed: Key(<k>) | Partition(<p>) | Offset(<n>)\n",
    "escaped": 'level=info msg=received record="{\\"key\\":\\"<k>\\",\\"partition\\":<p>,\\"offset\\":<n>}"\n',
    "colours": "\x1b[36mshop-1  |\x1b[0m \x1b[32mINFO\x1b[0m got {'key': b'<k>', 'partition': <p>, 'offset': <n>}\n",
    "a field on each line": "INFO c.L:47 - Received:\nINFO c.L:48 - partition: <p>\nINFO c.L:49 - offset: <n>\n"
    "INFO c.L:50 - value: x\nINFO c.L:51 - key: <k>\n",
    "the key on the line before": "Key (2 bytes): <k>, Value: x\nPartition: <p>, Offset:<n>\n",
    "indented": "    Message:\n        Key = <k>,\n        Partition = <p>,\n        Offset = <n>\n"
    "        Stats: none so far\n",
    "other offsets": "Got key=<k> partition=<p> at offset <n> (end offset 99, previous offset=0)\n",
    "tabs": "18:08:<s>\tkey:\t<k>\tpartition:\t<p>\toffset:\t<n>\n",
    "arrows": "Got key ==> <k> partition --> <p> offset >>> <n>\n",
    "doubled signs": "Got key :: <k>, partition ::: <p>, offset :: <n>\n",
    "docker": '{"log":"INFO handled key=<k> partition=<p> offset=<n>\\n","stream":"stdout"}\n'
    '{"log":"INFO ready\\n","stream":"stdout"}\n',
}
IN_ORDER = [(0, 10, "a1"), (1, 3, "a1"), (0, 12, "b2"), (0, 11, "a1"), (1, 4, "a1"), (0, 14, "a1")]
"""Each record's partition, offset and key. They are in order only if both partitions and keys are read."""
LATE = [*IN_ORDER, (0, 13, "a1")]
OPTIONS = {"sequence": "offset", "key": "key"}


def write_records(folder, style, records):
    lines = []
    for second, (partition, offset, key) in enumerate(records, 10):
        lines.append(STYLES[style])
        for mark, value in {"<s>": second, "<p>": partition, "<n>": offset, "<k>": key}.items():
            lines[-1] = lines[-1].replace(mark, str(value))
    return write_log(folder, "".join(lines))


@pytest.mark.parametrize(
    "style", [pytest.param(name, marks=[pytest.mark.slow] * (text.count("\n") > 2)) for name, text in STYLES.items()]
)
def test_a_style_of_log_needs_no_further_option(tmp_path, monkeypatch, style):
    for records, code, late in ((IN_ORDER, 0, set()), (LATE, 12, {("13", "14", "a1")})):
        log = write_records(tmp_path, style, records)
        found = precede.audit(log, **OPTIONS).as_json()
        assert (found["exit_code"], found["evaluated"], found["repeats"]) == (code, len(records) - 3, 0), found[
            "answer"
        ]
        assert {(one["value"], one["other_value"], one["key"]) for one in found["findings"]} == late
        assert follow(monkeypatch, log, **OPTIONS).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize("style", ["log4j", "python", "serilog", "node", "zap as JSON", "producer first"])
def test_the_parser_that_is_shown_finds_the_same_regression(tmp_path, style):
    log = write_records(tmp_path, style, LATE)
    first = precede.audit(log, **OPTIONS).as_json()["logs"][0]["first_record"]
    assert [first["values"][name] for name in ("sequence", "key", "partition")] == ["10", "a1", "0"]
    found = precede.audit(log, parser=first["parser"], **OPTIONS).as_json()
    assert (found["records"], found["regressions"], found["repeats"]) == (7, 1, 0)


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("messages", "INFO;Send `messages: <n>` to topic `a/b`\nINFO;got message b'messages: <n>'"),
        ("seq", "Did we get <seq=<n>>?"),
        ("no", "Got No <n>"),
        ("no", "Got No.: <n>"),
        ("message", "Got message no. <n>"),
        ("message", "Got message#<n>"),
        ("#", "Got #<n>"),
        ("seq", "Got seq \u2192 <n>"),
        *(("seq", f"Got seq{value}") for value in ("=<n>L", "=<<n>>", "=(<n>)", ": {<n>}", "   <n>", " +<n>")),
        ("msg no.", r'<- @transfer(20) [handle=0, delivery-id=<s>] "\x00Sw\xa1\x09msg no. <n>"'),
        ("msg no.", 'Got body="msg no. <n>" size=9'),
        ("seq", "[#<s>] Received: stream: S seq: <n> / pending: <s> / subject: a.<s> / time: 2026-06-29 16:27:<n>"),
        ("offset", '{"level":"INFO","message":"Starting","groupId":"g"}\n{"partition":1,"offset":<n>}'),
        ("offset", "offset,amount\n<n>,<s>"),
    ],
)
def test_a_position_is_found_by_its_name_alone(tmp_path, name, line):
    for positions, code, late in (((15, 16, 18, 19, 20), 0, []), ((15, 16, 18, 20, 19), 12, [("19", "20")])):
        lines = (line.replace("<n>", str(n)).replace("<s>", str(s)) + "\n" for s, n in enumerate(positions, 10))
        found = precede.audit(write_log(tmp_path, "".join(lines)), sequence=name).as_json()
        assert (found["exit_code"], found["records"]) == (code, 5), found["answer"]
        assert [(one["value"], one["other_value"]) for one in found["findings"]] == late


@pytest.mark.parametrize(
    ("name", "lines", "code"),
    [
        ("message", "Received message 'msg-9'|Received message 'msg-10'", 0),
        ("message", "Received message 'msg-10' from a|Received message 'msg-9' from a", 12),
        ("binlog", "binlog[bin.000018:90] , name[a]|binlog[bin.000019:4] , name[a]", 0),
        ("binlog", "binlog[bin.000018:90] , name[a]|binlog[bin.000018:4] , name[a]", 12),
        ("id", "Got id: a-1|Got id: a-2|Got id: b-1|Got id: b-2", 3),
        ("id", "Got id: a-2|Got id: b-1|Got id: a-1", 12),
    ],
)
def test_a_number_with_a_prefix_is_compared_within_that_prefix(tmp_path, name, lines, code):
    found = precede.audit(write_log(tmp_path, lines.replace("|", "\n") + "\n"), sequence=name).as_json()
    assert (found["exit_code"], found["records"]) == (code, lines.count("|") + 1), found["answer"]


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("offset", "got <k:partition>{0}</k:partition><offset>{1}</offset>"),
        ("offset", "got [partition:protected] => {0} [offset] => {1}"),
        ("message", "Received message [thread-{0}] with id {1}"),
    ],
)
def test_a_notation_that_is_only_half_understood_is_refused(tmp_path, name, line):
    with pytest.raises(UsageError, match="was not understood"):
        precede.audit(write_log(tmp_path, f"{line.format(0, 5)}\n{line.format(1, 1)}\n"), sequence=name)


def test_a_header_may_be_repeated_with_other_padding(tmp_path):
    found = precede.audit(write_log(tmp_path, 'seq,a\n1,x\nseq, a\n3,x\n"seq","a"\n2,x\n'), sequence="seq").as_json()
    assert (found["records"], found["regressions"]) == (3, 1)


@pytest.mark.parametrize("name", ["TPO", "record"])
@pytest.mark.parametrize(("last", "late"), [(8, []), (6, [("6", "7", "User[a]")])])
def test_a_value_with_topic_partition_and_position(tmp_path, name, last, late):
    records = (("a", 9, 7), ("b", 9, 5), ("c", 2, 1), ("a", 9, last))
    lines = (f"Processed: key = User[{key}]; {name} = a.B [[{partition}]] @{at}\n" for key, partition, at in records)
    found = precede.audit(write_log(tmp_path, "".join(lines)), sequence=name, key="key").as_json()
    assert (found["exit_code"], found["records"]) == (12 if late else 0, 4)
    assert [(one["value"], one["other_value"], one["key"]) for one in found["findings"]] == late


def test_a_parser_with_the_groups_that_a_refusal_names_reads_bare_columns(tmp_path):
    log, options = write_log(tmp_path, "ready\n5 a\n1 b\n7 a\n6 a\n"), {"sequence": "offset", "key": "topic"}
    with pytest.raises(EnvironmentProblem, match=re.escape("--parser with (?<offset>...) and (?<topic>...)")):
        precede.audit(log, **options)
    found = precede.audit(log, parser=r"(?<offset>\d+) (?<topic>\w+)", **options)
    assert [(one["value"], one["other_value"]) for one in found.as_json()["findings"]] == [("6", "7")]


@pytest.mark.parametrize(
    "line",
    [
        "Received from orders-{p} first offset {n}, last offset 55",
        "Received orders[{p}] offset ~ {n}",
        "Received shard={p} offset ~ {n}",
        "Received partitionId={p} offset ~ {n}",
        "{p} {n}",
    ],
)
def test_no_parser_is_suggested_for_a_line_with_another_number(tmp_path, line):
    log = write_log(tmp_path, "".join(line.format(p=p, n=n) + "\n" for p, n in ((0, 5), (1, 1), (0, 6))))
    with pytest.raises((UsageError, EnvironmentProblem), match=re.escape("(?<partition>...)")) as refusal:
        precede.audit(log, sequence="offset")
    assert "--parser '" not in str(refusal.value)


def test_no_parser_is_suggested_that_could_drop_records(tmp_path):
    found = precede.audit(write_log(tmp_path, "Got Offset: 1\nGot Offset: 2\nAt offset ~ 2\n"), sequence="Offset")
    assert found.exit_code == 3 and "--parser '" not in found.as_json()["answer"]


@pytest.mark.parametrize("key", ["OrderKey[id=<k>]", "Key[tenant=Id[x], id=<k>]", "Order[eu:1][<k>]", "[tenant, <k>]"])
def test_a_key_includes_its_brackets(tmp_path, key):
    keys = [key.replace("<k>", name) for name in "aba"]
    log = write_log(tmp_path, "".join(map("Processed key={} seq={}\n".format, keys, (5, 1, 4))))
    findings = precede.audit(log, sequence="seq", key="key").as_json()["findings"]
    assert [(one["value"], one["key"]) for one in findings] == [("4", keys[0])]


@pytest.mark.parametrize("key", ["Order {}", "a[{}]", "New York {}"])
@pytest.mark.parametrize(("records", "code"), [("15 26 17", 0), ("15 21 16", 3), ("15 21 14", 12)])
def test_a_verdict_does_not_depend_on_where_a_key_ends(tmp_path, monkeypatch, key, records, code):
    log = write_log(tmp_path, "".join(f"Processed key={key.format(k)} seq={n}\n" for k, n in records.split()))
    assert precede.audit(log, sequence="seq", key="key").exit_code == code
    assert follow(monkeypatch, log, sequence="seq", key="key").exit_code == code


def test_follow_reports_a_finding_once_although_it_reads_the_first_lines_again(tmp_path, monkeypatch):
    log = write_log(tmp_path, "Got offset 2\nGot offset 1\nSaved offset 2\nSaved offset 3\n")
    assert sum(": regression: " in str(line) for line in follow(monkeypatch, log, sequence="offset").lines()) == 1


def test_brackets_after_a_numbered_key_do_not_hide_a_regression(tmp_path):
    log = write_log(tmp_path, "Processed order=17[worker-2] seq=3\nProcessed order=17[worker-1] seq=2\n")
    findings = precede.audit(log, sequence="seq", key="order").as_json()["findings"]
    assert [(one["value"], one["key"]) for one in findings] == [("2", "17")]


def test_a_partition_id_before_a_space_separates_the_offsets(tmp_path):
    records = map("crValue: (PartitionId {},Offset {})\n".format, (44, 45, 44, 45), (50, 7, 51, 8))
    assert precede.audit(write_log(tmp_path, "".join(records)), sequence="Offset").verdict == "holds"


@pytest.mark.parametrize(
    "line", ["Dec/12/202{} up", "GET users/1/{} ok", "/var/log/1/{} ok", "Got http://host/1:{}", "logs/1/{}.txt ok"]
)
def test_dates_and_paths_are_no_coordinates(tmp_path, line):
    with pytest.raises((UsageError, EnvironmentProblem)):
        precede.audit(write_log(tmp_path, "".join(line.format(n) + "\n" for n in (1, 3, 2))), sequence="offset")


def test_a_finding_names_a_partition_once_if_it_is_the_key(tmp_path):
    log = write_log(tmp_path, "Got topic=t partition=1 offset=7\nGot topic=t partition=1 offset=6\n")
    assert "got offset 6 after 7 (line 1) in t/1" in str(precede.audit(log, sequence="offset", key="partition"))


def test_two_groups_in_other_output_leave_the_records_without_theirs(tmp_path):
    log = write_log(tmp_path, '{"groupId":"a"}\n{"groupId":"b"}\n{"offset":2}\n{"offset":1}\n')
    assert precede.audit(log, sequence="offset").exit_code == 3


def test_a_name_with_a_space_is_told_from_another_with_the_same_end(tmp_path):
    lines = (f"subj: a / cons seq: {count} / str seq: {seq}\n" for count, seq in enumerate((1, 3, 2), 1))
    log, options = write_log(tmp_path, "".join(lines)), {"sequence": "str seq", "key": "subj"}
    found = precede.audit(log, **options).as_json()
    again = precede.audit(log, parser=found["logs"][0]["first_record"]["parser"], **options).as_json()
    assert [(one["value"], one["other_value"]) for one in found["findings"] + again["findings"]] == [("2", "3")] * 2
    unclear = precede.audit(log, sequence="seq").as_json()
    assert (unclear["exit_code"], unclear["logs"][0]["first_record"]["parser"]) == (3, None)


@pytest.mark.parametrize("value", ['{"seq": %d}', "21.5 seq=%d"])
def test_a_topic_before_a_colon_names_no_field(tmp_path, value):
    lines = (f"Got one on topic home/{room}: {value % seq}\n" for room, seq in (("a", 2), ("b", 1), ("a", 3)))
    assert precede.audit(write_log(tmp_path, "".join(lines)), sequence="seq", key="topic").exit_code == 0


def test_a_small_number_does_not_make_json_a_text(tmp_path):
    lines = (f'{{"level":"info","msg":"got","offset":{offset},"amount":{offset + 4}}}\n' for offset in (1, 3, 2))
    found = precede.audit(write_log(tmp_path, "".join(lines)), sequence="offset").as_json()
    assert (found["exit_code"], found["logs"][0]["format"]) == (12, "NDJSON")


def test_no_parser_is_shown_that_would_join_partitions(tmp_path):
    found = precede.audit(write_log(tmp_path, "P0 got offset 5\nP1 got offset 1\n"), sequence="offset").as_json()
    assert found["logs"][0]["first_record"]["parser"] is None


def test_the_end_of_a_name_is_no_label(tmp_path):
    log = write_log(tmp_path, "Got one of test-topic at offset 2\nGot one of test-topic at offset 1\n")
    assert [one["stream"] for one in precede.audit(log, sequence="offset").as_json()["findings"]] == [None]


def test_a_release_is_no_version_of_a_record(tmp_path):
    log = write_log(tmp_path, "INFO Kafka version: 3.6.1\nINFO Got version 1\nINFO Got version 2\n")
    assert precede.audit(log, sequence="version").exit_code == 0


def test_a_name_that_occurs_twice_or_never(tmp_path):
    log = write_log(tmp_path, "Got offset=3, offset=0\nGot offset=4, offset=3\n")
    with pytest.raises(UsageError, match="line 1, `offset` occurs twice"):
        precede.audit(log, sequence="offset")
    with pytest.raises(EnvironmentProblem, match="with `seq` and a number"):
        precede.audit(write_log(tmp_path, "Took job 1\nTook job 2\n"), sequence="seq")


@pytest.mark.parametrize(("name", "code", "records"), [("kafka-node.log", 12, 7), ("healthy-app.log", 0, 4)])
def test_logs_in_the_style_of_public_reports(name, code, records):
    found = precede.audit(CASES / name, sequence="offset").as_json()
    assert (found["exit_code"], found["records"]) == (code, records)
    assert {one["stream"] for one in found["findings"]} <= {"events/8"}


@pytest.mark.parametrize(("offsets", "code"), [((1, 2, 3, 4), 0), ((1, 3, 2, 4), 12)])
def test_the_times_of_rotated_files_decide_a_step_back_between_them(tmp_path, offsets, code):
    lines = [f"2026-07-19 18:08:0{second} INFO Got offset {offset}\n" for second, offset in enumerate(offsets)]
    (tmp_path / "app.log.1").write_text("".join(lines[:2]))
    (tmp_path / "app.log").write_text("".join(lines[2:]))
    assert precede.audit(tmp_path, sequence="offset").exit_code == code


@pytest.mark.external
def test_spark_reads_text_as_one_process_does(tmp_path, spark):
    log = write_records(tmp_path, "a field on each line", LATE)
    assert assert_same(log, spark, **OPTIONS)["regressions"] == 1
    assert assert_same(write_records(tmp_path, "logback", LATE), spark, **OPTIONS)["regressions"] == 2


def test_a_short_name_does_not_choose_between_an_object_and_the_items_of_a_list(tmp_path):
    line = '{"ask":{"rev":%d},"replies":[{"events":[{"rev":%d},{"rev":%d}]}]}\n'
    log = write_log(tmp_path, line % (1, 1, 3) + line % (2, 2, 4))
    found = precede.audit(log, sequence="rev").as_json()
    names = re.search("give --sequence (.+) or --sequence ([\\w.]+)", found["answer"]).groups()
    assert (found["exit_code"], names) == (3, ("ask.rev", "replies.events.rev"))
    assert [precede.audit(log, sequence=name).exit_code for name in names] == [0, 12]


def test_an_inner_value_that_changes_may_be_the_position(tmp_path):
    log = write_log(tmp_path, "".join(f"Got seq: {n} from Room{{seq={9 - n}}}\n" for n in range(6)))
    with pytest.raises(UsageError, match="occurs twice"):
        precede.audit(log, sequence="seq")
