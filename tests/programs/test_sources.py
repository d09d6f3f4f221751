"""Each ordinary source of time or of random numbers is controlled, or its use is noticed."""

import datetime
import json
import os
import random
import secrets
import shlex
import shutil
import sqlite3
import subprocess
import sys
import time
import uuid
from contextlib import closing
from pathlib import Path

import pytest

from precede import check
from precede.checker.programs import ProgramError
from precede.checker.programs.child import ChildProcess
from tests.common.support.platforms import needs_posix

CASES = Path(__file__).parents[1] / "cases"
PYTHON = shlex.quote(sys.executable)
YEAR_2040 = 2_210_000_000_000
needs_node = pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
pytestmark = [pytest.mark.slow, needs_posix]

SQL_CLOCKS = [
    *(f"{name}()" for name in ("date", "time", "datetime", "julianday", "unixepoch")),
    *("CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME", "julianday('NOW', '+1 day')", "unixepoch('subsec')"),
    *("strftime('%s')", "timediff('now', '2020-01-01')"),
]
SQL = {
    "clock": [f'sql("{one}")' for one in SQL_CLOCKS],
    "random": ['sql("random() % 1000000000")', 'sql("randomblob(8)")'],
}
PYTHON_SOURCES = {
    "clock": [
        *(f"time.{name}{unit}()" for name in ("time", "monotonic", "perf_counter") for unit in ("", "_ns")),
        *(f"time.{name}{unit}()" for name in ("process_time", "thread_time") for unit in ("", "_ns")),
        *("time.clock_gettime(0)", "time.clock_gettime_ns(1)", "time.strftime('%c')"),
        *(f"time.{name}()" for name in ("gmtime", "localtime", "ctime", "asctime")),
        *(f"datetime.{name}()" for name in ("date.today", "datetime.today", "datetime.now", "datetime.utcnow")),
        *("os.times()", "resource.getrusage(0)[:2]", "uuid.uuid1(1)", "uuid.uuid6(1)", "uuid.uuid7()"),
        *SQL["clock"],
    ],
    "random": [
        *("uuid.uuid4()", "uuid.uuid8()", "random.random()", "random.randrange(10**9)", "random.Random().random()"),
        *("random.SystemRandom().random()", "secrets.token_hex()", "os.urandom(8)", "posix.urandom(8)"),
        *("ssl.RAND_bytes(8)", "statistics.NormalDist().samples(1)", *SQL["random"]),
    ],
    "incomplete": ["os.stat('.').st_mtime", "os.path.getmtime('.')", "sqlite3.Connection(':memory:').close()"],
    "warning": ["open('/dev/urandom', 'rb').close()"],
}
NODE_SOURCES = {
    "clock": [
        *("Date.now()", "new Date()", "Date()", "performance.now()", "Performance.prototype.now.call(performance)"),
        *(f"`${{Temporal.Now.{name}ISO()}}`" for name in ("zonedDateTime", "plainDateTime", "plainDate", "plainTime")),
        "Temporal.Now.instant().epochMilliseconds",
        *("new Intl.DateTimeFormat().format()", "new Intl.DateTimeFormat().formatToParts()"),
        *("performance.mark('a').startTime", "performance.measure('b').duration", "process.hrtime.bigint()"),
        *(f"process.{name}()" for name in ("hrtime", "uptime", "cpuUsage", "threadCpuUsage")),
        *("process.resourceUsage().userCPUTime", "os.uptime()", "vm.runInNewContext('Date.now()')"),
        *("crypto.randomUUIDv7()", *SQL["clock"]),
    ],
    "random": [
        *("Math.random()", "vm.runInNewContext('Math.random()')", "crypto.randomUUID()", "crypto.randomInt(1e9)"),
        *(f"crypto.{name}(8)" for name in ("randomBytes", "pseudoRandomBytes", "prng", "rng")),
        *("crypto.getRandomValues(new Uint8Array(8))", "globalThis.crypto.randomUUID()", *SQL["random"]),
    ],
    "incomplete": [
        *("new Event('a').timeStamp", "new File([], 'a').lastModified", "fs.statSync('.').mtimeMs"),
        *("fs.statSync('.').mtime", "performance.eventLoopUtilization()"),
    ],
    "warning": [
        *("crypto.generateKeySync('aes', { length: 128 })", "crypto.generateKeyPairSync('ed25519')"),
        *("crypto.generatePrimeSync(16)", "crypto.createECDH('prime256v1')", "URL.createObjectURL(new Blob([]))"),
        "fs.openSync('/dev/urandom')",
    ],
}
LANGUAGES = [
    pytest.param([sys.executable, CASES / "programs/sources.py"], PYTHON_SOURCES, id="python"),
    pytest.param(["node", CASES / "programs/sources.js"], NODE_SOURCES, id="node", marks=needs_node),
]


def evaluate(command, expressions, seed=1, now=YEAR_2040):
    """Return the value and the kinds of the new remarks for each expression, which is evaluated at an `init`."""
    line = json.dumps({"type": "init", "seed": seed, "time": now}, separators=(",", ":")).encode()
    answers, remarks = [], set()
    with closing(ChildProcess([*map(str, command), *expressions], 30, remarks)) as child:
        for _ in expressions:
            remarks.clear()
            answers.append((child.request(line), {remark.split()[0] for remark in remarks}))
    return answers


@pytest.mark.parametrize(("command", "sources"), LANGUAGES)
def test_each_clock_follows_the_virtual_time_and_each_random_number_the_seed(command, sources):
    for kind, change in ("clock", {"now": YEAR_2040 + 10**11}), ("random", {"seed": 2}):
        expressions = sources[kind]
        runs = evaluate(command, expressions), evaluate(command, expressions), evaluate(command, expressions, **change)
        for expression, (value, remarks), (again, _), (changed, _) in zip(expressions, *runs, strict=True):
            assert value == again != changed, expression
            assert kind == "random" or "clock" in remarks, expression


@pytest.mark.parametrize(("command", "sources"), LANGUAGES)
def test_each_source_that_is_not_controlled_is_noticed(command, sources):
    for kind in ("incomplete", "warning"):
        for expression in sources[kind]:
            assert kind in evaluate(command, [expression])[0][1], expression


@pytest.mark.parametrize(("command", "sources"), LANGUAGES)
def test_sqlite_computes_with_other_times_as_before(command, sources):
    query = "date('2020-01-31', '+1 month') || typeof(unixepoch('2020-01-01')) || strftime('%j', 2459000.5)"
    with closing(sqlite3.connect(":memory:")) as database:
        (expected,) = database.execute(f"SELECT {query} || '2040'").fetchone()
    ((value, _),) = evaluate(command, [f"sql(\"{query} || strftime('%Y')\")"])
    assert expected.encode() in value


def assert_known(members):
    known = json.loads((CASES / "programs/known_members.json").read_text())
    new = {owner: sorted(set(names) - set(known[owner].split())) for owner, names in members.items()}
    assert not any(new.values()), f"control these or notice their use, if they need it, and then list them: {new}"


def list_python_members():
    owners = time, datetime, datetime.date, datetime.datetime, datetime.time, random, secrets, uuid
    members = {repr(owner).split("'")[1] + " in Python": dir(owner) for owner in owners}
    members["os in Python"] = [name for name in dir(os) if "time" in name or "rand" in name]
    return {owner: [n for n in names if n.islower() and n[0] != "_"] for owner, names in members.items()}


def list_node_members():
    modules = [f"require('{name}')" for name in ("crypto", "os", "perf_hooks", "timers", "timers/promises", "vm")]
    classes = [f"{name}.prototype" for name in ("Performance", "Crypto", "SubtleCrypto", "Intl.DateTimeFormat")]
    owners = [*modules, *classes, "Date", "Math", "Temporal.Now", "process", "setTimeout(Date).constructor.prototype"]
    script = "console.log(JSON.stringify(process.argv.slice(1).map((one) => Reflect.ownKeys(eval(one)).map(String))))"
    listed = json.loads(subprocess.check_output(["node", "-e", script, *owners]))
    return {owner: [n for n in names if n[0] != "_"] for owner, names in zip(owners, listed, strict=True)}


def test_python_has_no_new_source():
    assert_known(list_python_members())


@needs_node
def test_node_has_no_new_source():
    assert_known(list_node_members())


@pytest.mark.parametrize(
    ("words", "code"),
    [
        ("expiry.py today", 11),
        ("expiry.py sqlite", 11),
        ("loop_timer.py uvloop", 3),
        ("ids_uuid7.py", 0),
        *(pytest.param(*row, marks=needs_node) for row in [("ttl_temporal.js", 12), ("ids_v7.js", 0)]),
        pytest.param("dispose.mjs", 12, marks=needs_node),
    ],
)
def test_a_program_with_an_unusual_source_gets_its_verdict(words, code):
    command = f"{PYTHON if '.py' in words else 'node'} {shlex.quote(str(CASES))}/programs/{words}"
    assert check(program=command, processes=2, sends=3 if "expiry" in words else 2).exit_code == code


@pytest.mark.parametrize("options", [{}, {"search": "random"}], ids=str)
def test_a_violation_of_replicas_that_share_an_id_names_its_line(options):
    with pytest.raises(ProgramError, match=r"shared_id\.py, line 3 draws a random value"):
        check(replica=f"{CASES}/replicas/shared_id.py:SiteRegister", **options)


@needs_node
def test_so_does_one_in_javascript():
    methods = "write(value) { return [SITE, (this.value = value)]; } receive() {} view() { return this.value; }"
    register = f"class Register {{ static operations = ['write']; {methods} }}"
    Path("site.mjs").write_text(f"\nconst SITE = crypto.randomUUID();\nexport {register}")
    with pytest.raises(ProgramError, match=r"site\.mjs, line 2 draws a random value"):
        check(replica="site.mjs")


IGNORES_ITS_ECHO = """\
import json, random, sys
random.seed({})
SITE = random.randrange(10**9)
for event in map(json.loads, sys.stdin):
    packets = [{{"to": to, "body": [SITE, event["message"]]}} for to in event.get("to", ())]
    is_new = event["type"] == "receive" and event["body"][0] != SITE
    print(json.dumps({{"packets": packets, "delivered": [event["body"][1]] if is_new else []}}), flush=True)
"""


@pytest.mark.parametrize(("seed", "code"), [(None, 3), (7, 11)])
def test_a_violation_does_not_count_if_only_here_the_processes_share_an_id(seed, code):
    Path("echo.py").write_text(IGNORES_ITS_ECHO.format(seed))
    result = check(program=f"{PYTHON} echo.py", processes=2, sends=1, property="Delivery")
    assert result.exit_code == code and ("echo.py, line 3 draws" in " ".join(str(result).split())) == (code == 3)
