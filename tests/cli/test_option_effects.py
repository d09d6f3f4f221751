"""Tests that every option of every command takes effect or is refused, in each mode of the command.

The options are those that Click knows, so a new one is tried without a change here. If that fails although the option
works, give it a value that makes a difference, in `VALUES` or in the mode.
"""

import inspect
import shlex
import shutil
import sys
from dataclasses import fields

import click
import pytest

import precede
from precede.checker.api.check_options import CheckOptions
from precede.checker.api.exploration import ExploreOptions
from precede.checker.api.log_audit import AuditOptions
from precede.checker.api.proof import ProveOptions
from precede.checker.api.simulation import SimulateOptions
from precede.checker.api.sql_query import QueryOptions
from precede.checker.api.tlc_check import SpecOptions, TlcOptions
from precede.checker.cli import cli, run
from precede.checker.support.errors import UsageError
from precede.checker.support.options import keyword_of
from tests.common.support.option_effects import Mode, Trial, list_commands, list_options
from tests.common.support.released import copy_samples

PROGRAM = f"{shlex.quote(sys.executable)} eager.py"
LOG = """\
process,kind,message,to,time,account,offset
a,send,m1,b,1,x,
a,send,m2,b,2,y,
b,deliver,m2,,4,y,2
b,deliver,m1,,3,x,1
b,deliver,m1,,5,x,1
b,deliver,m3,,6,x,7
b,note,m4,,7,x,8
"""
REPLICAS_LOG = """\
service,instance,kind,message,time,account
shop,shop-1,send,m1,1,x
shop,shop-1,send,m2,2,x
mail,mail-1,deliver,m2,3,x
mail,mail-2,deliver,m1,4,x
"""
PARSER = r"(?<host>\w),(?<kind>\w+),(?<message>m\d)"

VALUES = {
    "--processes": "2", "--sends": "1", "--groups": "1,2;2,3", "--set": "K=3", "--reading": "RST-1b",
    "--property": "Integrity", "--scenario": "scenario.txt", "--program": PROGRAM, "--replica": "register.py:Register",
    "--time-limit": "77", "--memory-limit": "7G", "--answer-limit": "7", "--seed": "5", "--timers": "0",
    "--json": "out.json", "--trace": "out.json", "--html": "out.html", "--out": "other", "--output": "other.json",
    "--master": "local[1]", "--memory": "1G", "--model": "clocks.py:Clocks", "--process": "2",
    "--messages": "none", "--sender": "to", "--receiver": "from", "--interval": "0.5", "--delay": "0.5",
    "--dependence": "0.5", "--send": "note", "--receive": "note", "--deliver": "note", "--other": "deliver",
    "--rounds": "2", "--possible": "asks.py:always", "--tlc-options": "-unknown", "--known": "replica-trace.json",
    "--key": "account", "--sequence": "offset", "--skew": "9", "--format": "NDJSON", "--field": "process=account",
    "--encoding": "utf-16-le",
}  # fmt: skip
"""The value with which an option is tried, where the one that its type suggests would not do."""

OBSERVED = {
    **{
        f"precede.checker.api.{module}:use_workers": lambda workers: workers
        for module in ("model_check", "proof", "claim_proofs", "ablation")
    },
    "precede.checker.core.loading.model_frames:limit_calls": lambda seconds, find_frames: seconds,
    "precede.checker.core.limits:LimitMonitor.__init__": lambda self, limits, *_, **__: (
        limits.seconds is None,
        limits.seconds == 77,
        limits.memory_bytes == 7 * 2**30,
    ),
    "precede.checker.search.beyond.sampling:Sampling.__init__": lambda *_, seed=0, runs=None, **__: (seed, runs),
    "precede.checker.search.dispatch:may_rely_on_source": lambda problem: problem.search.auto_symmetry,
    "precede.checker.output.stepper:Stepper.__init__": lambda self, calls, *rest: (calls.loaded.readings, rest),
    "precede.checker.search.directed.minimization:shrink_trace": lambda *_, **named: named["explore_seconds"],
    "precede.checker.simulation.compare.plan:measure": lambda task, *_: task.engine,
    "precede.checker.analyses.starvation:measure_starvation": lambda calls, *_: calls.loaded.readings,
    "precede.checker.prover.bmc:check_bounded": lambda problem, steps, sends, seconds, *_: seconds,
    "precede.checker.replicas.check:open_source": lambda subject, answer_limit: answer_limit,
    "precede.checker.programs.model:Program.__init__": lambda self, *arguments, **_: arguments[1:],
    "precede.checker.audit.readers.shiviz:read_entries": lambda path, parser, seconds, *_: seconds,
    "precede.checker.tlc.common.process:TlcProcess.__init__": lambda self, limit=None, *_, **__: limit is None,
    "precede.checker.tlc.common.process:TlcProcess.run": lambda self, command, folder, *_, **__: [
        path.read_text() for path in sorted(folder.iterdir()) if path.suffix in (".tla", ".cfg")
    ],
    "precede.checker.tlc.specs.questions:answer_questions": lambda run, questions, *_: questions,
    "precede.checker.tlc.specs.spec_runner:run_specification": lambda run, *_: run.hints,
    "precede.checker.prover.invariants.explanation.driver:explain_outcome": lambda *_, formulas: formulas,
    "precede.checker.prover.claim_proofs:ClaimProofs.__init__": lambda self, *arguments: arguments,
    "precede.checker.papers.claim_check:Session": lambda *_, **named: named["quick"],
}
"""Functions that get options whose effect no output shows, such as limits; and what to record of their arguments."""

SPARK = ("precede.checker.spark.session:_start",)
BENCHMARKS = (
    "precede.checker.benchmarks.suite:Suite.measure",
    "precede.checker.benchmarks.measurement:measure_precede",
    "precede.checker.benchmarks.growth:measure_growth",
    "precede.checker.benchmarks.spark_audit:measure_audits",
    "precede.checker.benchmarks.runtime:measure_throughput",
    "precede.checker.benchmarks.libraries:_install",
)
DEBUGGER = ("precede.checker.core.trace.debugging:debug_step",)
NO_DIAGRAM = {"--ascii": "this mode prints no diagram"}
NO_SYMMETRY = {"--no-symmetry": "it asks for what this search does anyway"}
NO_SAMPLES = dict.fromkeys(("--strict", "--seed", "--runs"), "nothing is sampled after a violation; see another mode")
NO_THOUSANDS = {"--thousands": "no position of this log has grouped digits"}
NO_SPARK = dict.fromkeys(("--master", "--memory"), "a mode of its own tries it")
NOT_REACHED = {"--json": "the test stops before there is a result"}
LATER_TOOLS = {"--against": "the test stops before these tools run"}
SECONDS = r"\d+\.\d+"
QUERIES = r'\d+ queries to Z3|"questions": \d+'
"""Their number depends on the models that Z3 picks, and those depend on its earlier work in the same process."""
NO_SUCH_MODEL = {"--model": "clocks.py:Nothing"}
NULL = "null --sends 2 --property CausalOrder"
SHORT = "--processes 3 --warmup 2 --measured 5"
NO_PARSER = {"--parse-limit": "this log needs no regular expression; a mode of its own tries it"}
ONE_RUN = {"--separate": "a single log is one execution anyway"}
ONE_LOG = {"--together": "a single log is one execution anyway"}
NO_REPLICAS = {"--skew": "this log has no replicas; a mode of its own tries it"}
DIFFERENCES = {"--differences": "it is the default without --verbose"}
NO_RESULT = dict.fromkeys(("--json", "--trace", "--open", "--ascii"), "the test stops before there is a result")
NO_REASON = {"--verbose": "the test stops before there is a violation to explain"}
NO_PAGE = {"--open": "the test stops before there is a page"}
TLC = ("precede.checker.tlc.common.process:TlcProcess.run",)
WRITING = ("precede.checker.tlc.cross_check.job:compare_and_write",)
OTHER_TLC_COMMANDS = dict.fromkeys(("--drop-in", "--which", "--install", "--all"), "it selects another command")
TLC_VALUES = {"--jar": "missing.jar", "--spec": "missing.tla", "--write-spec": "spec"}
SPEC_VALUES = TLC_VALUES | {
    "--config": "missing.cfg", "--invariant": "TRUE", "--property": "<>InOrder", "--library": ".",
    "--constant": "People={}",
}  # fmt: skip

QUICK_MODES = [
    Mode("list rst"),
    Mode("node python"),
    Mode("query explore --tables"),
    Mode("trace show null-trace.json", unseen=DIFFERENCES),
    Mode("trace show trace.json --verbose", only=("--differences",)),
    Mode("trace show null-trace.json --step 0", only=("--verbose", "--differences", "--process", "--model")),
    Mode("trace export null-trace.json -o out.dot"),
    Mode("trace export tla-trace.json -o out.json"),
    Mode("trace inputs program-trace.json", {"--process": "1"}),
    Mode("tlc rst --sends 2 --write-spec spec", only=("--states", "--temporal", "--workers"), stops_at=WRITING),
    Mode("check rst --sends 2", only=("--seed", "--walks", "--steps", "--runs", "--timers", "--writers")),
    Mode("audit log.csv", only=("--window", "--diagrams", "--gaps", "--set", "--delimiter")),
]
SLOW_MODES = [
    Mode(f"check {NULL}", unseen=NO_SAMPLES),
    Mode("check bss --sends 2", only=tuple(NO_SAMPLES)),
    Mode("check sa --sends 2 --crash 1", only=("--set", "--restart", "--partial-sends")),
    Mode("check rst --sends 2 --reading RST-1a", only=("--reading",), values={"--reading": "RST-1b"}),
    Mode(f"check {NULL} --engine states", unseen=NO_SYMMETRY | NO_SAMPLES),
    Mode(f"check {NULL} --engine histories", unseen=NO_SAMPLES),
    Mode(f"check {NULL} --search dfs", unseen=NO_SYMMETRY | NO_SAMPLES),
    Mode("check rst --sends 2 --search random --walks 20", unseen=NO_DIAGRAM | NO_SYMMETRY),
    Mode(f"check {NULL} --search directed --runs 50"),
    Mode("check rst --engine z3 --steps 3", unseen=NO_DIAGRAM, volatile=SECONDS),
    Mode("check rst --sends 2 --sizes"),
    Mode("check rst --sends 1 --silence 1", {"--sends": "2", "--silence": "2"}, NO_DIAGRAM),
    Mode("check null --sends auto --property CausalOrder", unseen=NO_SAMPLES),
    Mode(
        f"check --program {shlex.quote(PROGRAM)} --sends 2", {"--program": f"{PROGRAM} again"}, NO_SYMMETRY | NO_SAMPLES
    ),
    Mode("check --replica register.py:Register --sends 2", {"--replica": "register.py:Nothing"}, NO_SAMPLES),
    Mode("check --replica register.py:Register --sends 2 --search random --walks 20", {"--replica": "x.py:Y"}),
    Mode(f"explore {NULL} --out tables", unseen=NO_SPARK),
    Mode(f"explore {NULL} --out tables --master local-cluster[1,1,1024]", stops_at=SPARK, only=tuple(NO_SPARK)),
    Mode("query explore 'SELECT level FROM levels'", unseen=NO_SPARK | {"--engine": "likewise"}),
    Mode("query explore 'SELECT level FROM levels' --parquet out.parquet", only=("--rows", "--csv", "--json")),
    Mode("query explore 'SELECT 1' --engine spark", stops_at=SPARK, only=(*NO_SPARK,)),
    Mode(f"prove {NULL}", {"--hint": "clocks.py:nothing"}),
    Mode("prove C-B-1-BSS", {"--traces": "."}, NO_DIAGRAM, ("precede.checker.prover.claim_proofs:ClaimProofs.run",)),
    Mode(
        "minimal ks --processes 2 --sends 2",
        {"--reading": "KS-2a", "--processes": "3"},
        stops_at=("precede.checker.headers.analysis:HeaderAnalysis.run",),
        volatile=f"{SECONDS}|{QUERIES}",
    ),
    Mode("minimal ks --sends 2 --sample 2", only=("--seed",), volatile=f"{SECONDS}|{QUERIES}"),
    Mode("ablate rst --sends 2 --processes 2", {"--trace-dir": ".", "--processes": "3"}),
    Mode(
        "compare ks jang --sends 2",
        {"--reading-a": "KS-2a", "--reading-b": "J-10b", "--set-a": "K=3", "--set-b": "K=3"},
    ),
    Mode("assumptions rst", {"--write": "out.json"}, stops_at=("precede.checker.analyses.assumptions:compute_cells",)),
    Mode("assumptions --replica register.py:Register --sends 2", {"--replica": "register.py:Nothing"}),
    Mode(
        "claims RST-1b",
        {"--witnesses": ".", "--pages": "pages"},
        dict.fromkeys(("--readings", "--all"), "the id selects the row; `claims --list` tries it"),
        volatile=SECONDS,
    ),
    Mode("claims --list"),
    Mode("claims --findings", {"--pages": "pages"}),
    Mode("audit log.csv", {"--model": "rst"}, NO_SPARK | NO_PARSER | NO_REPLICAS | NO_DIAGRAM | ONE_RUN),
    Mode("audit log.csv --follow", unseen=ONE_LOG | NO_DIAGRAM),
    Mode(
        "audit log.csv --sequence offset",
        {"--sequence": "time"},
        NO_REPLICAS | NO_SPARK | NO_PARSER | NO_DIAGRAM | ONE_LOG | ONE_RUN | NO_THOUSANDS,
    ),
    Mode("audit log.csv --sequence time --follow --key account", only=("--window",)),
    Mode(
        "audit log.csv --sequence offset --follow",
        {"--sequence": "time", "--send": "deliver"},
        NO_DIAGRAM
        | NO_REPLICAS
        | ONE_LOG
        | NO_THOUSANDS
        | {
            "--format": "it is detected",
            "--window": "it limits the keys",
            "--receive": "an arrival is a record as a delivery is",
        },
    ),
    Mode("audit log.ndjson", only=("--ascii",)),
    Mode("audit log.ndjson --model rst", only=("--reading", "--set", "--key", "--follow", "--sequence")),
    Mode("audit replicas.csv --key account", only=("--skew",)),
    Mode(f"audit log.csv --parser '{PARSER}'", only=("--parse-limit", "--field", "--format")),
    Mode("audit log.ndjson --out kept", {"--diagrams": "0"}, only=("--diagrams",)),
    Mode("audit log.ndjson --master local[2]", stops_at=SPARK, only=tuple(NO_SPARK)),
    Mode("audit sequence.ndjson --sequence offset --master local[2]", stops_at=SPARK, only=tuple(NO_SPARK)),
    Mode(
        "run rst",
        unseen=NO_RESULT,
        stops_at=("precede.checker.live.group:run_group",),
        volatile=r"secret='\w+'",
    ),
    Mode("step rst", unseen={"--open": "no server starts"}, stops_at=("precede.checker.output.stepper:serve",)),
    Mode("trace show tla-trace.json", unseen=DIFFERENCES),
    Mode("trace draw null-trace.json -o out.svg", {"--output": "other.svg"}),
    Mode("trace draw tla-trace.json -o out.svg", {"--output": "other.svg"}),
    Mode("trace export tla-trace.json -o out.dot"),
    Mode("trace export null-trace.json -o out.py"),
    Mode("trace replay null-trace.json", stops_at=DEBUGGER),
    Mode("trace replay null-trace.json --pdb", stops_at=DEBUGGER, only=("--step", "--json", "--expect-fixed")),
    Mode("trace shrink null-trace.json -o out.json", NO_SUCH_MODEL),
    Mode("trace shrink null-trace.json -o out.json --local", NO_SUCH_MODEL),
    Mode("trace scenario null-trace.json", NO_SUCH_MODEL),
    Mode("trace import trace.itf.json -o out.json"),
    Mode("trace html null-trace.json -o out.html", {"--output": "other.html", "--beside": "rst"}),
    Mode("trace html tla-trace.json -o out.html", {"--output": "other.html", "--beside": "rst"}),
    Mode("trace gallery null-trace.json -o pages"),
    Mode("trace examples", {}, NO_PAGE, ("precede.checker.output.viewer.example_pages:render_examples",)),
    Mode("teach", {"--playground": "play.html"}, NO_PAGE, ("precede.checker.output.course.pages:render_course",)),
    Mode(f"study simulate rst {SHORT}", {"--runs": "2"}),
    Mode(f"study simulate bss {SHORT}", {"--runs": "2"}),
    Mode(f"study compare rst {SHORT} --seeds 2", unseen=NO_SPARK, volatile=r"(?s)<svg.*"),
    Mode(f"study compare rst {SHORT} --master local[2]", stops_at=SPARK, only=tuple(NO_SPARK)),
    Mode(
        "study throughput",
        stops_at=("precede.checker.simulation.compiled.throughput:measure_throughput",),
        unseen=NOT_REACHED,
    ),
    Mode("study claims study"),
    *(
        Mode(f"study {name} --out study-{name}", {"--scale": "0.001"}, stops_at=SPARK)
        for name in ("jang", "prs", "sa", "gk", "ks")
    ),
    Mode("demo", stops_at=("precede.checker.output.demo:run_demo",), unseen=NOT_REACHED),
    Mode("warm-cache", {}, {"--quiet": NOT_REACHED["--json"]}, ("precede.checker.cli.kernel_workloads:run_workloads",)),
    Mode("bench", {"--case": "rst", "--baseline": sys.executable}, NOT_REACHED | LATER_TOOLS, BENCHMARKS),
    Mode("bench rst", unseen=NOT_REACHED | LATER_TOOLS, stops_at=BENCHMARKS),
    Mode("bench rst --sends 1..2", {"--sends": "1..3"}, NOT_REACHED, BENCHMARKS),
    Mode("bench --runtime", unseen=NOT_REACHED, stops_at=BENCHMARKS),
    Mode("bench --audit spans", unseen=NOT_REACHED, stops_at=BENCHMARKS),
    Mode(
        "tlc rst --sends 2 --write-spec spec",
        {"--write-spec": "other"},
        NO_RESULT | OTHER_TLC_COMMANDS | {"--generate": "--write-spec implies it"},
        WRITING,
    ),
]
ALL_COMPARED = {"--states": "so few states are compared anyway"}
JAVA_MODES = [
    Mode("tlc rst --sends 2", TLC_VALUES, NO_RESULT | OTHER_TLC_COMMANDS | ALL_COMPARED, TLC),
    Mode("tlc rst --sends 4", only=("--states",), stops_at=TLC),
    Mode("tlc rst --sends 2 --simulate 2", TLC_VALUES, NO_RESULT | OTHER_TLC_COMMANDS, TLC),
    Mode("tlc Chat.tla --invariant InOrder", SPEC_VALUES, NO_RESULT | NO_REASON | OTHER_TLC_COMMANDS, TLC),
    Mode("tlc --all rst", TLC_VALUES, stops_at=TLC),
    Mode("trace validate sa-trace.json", unseen=NOT_REACHED, stops_at=TLC),
]


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    """A folder with traces, logs, a program and other inputs."""
    folder = tmp_path_factory.mktemp("options") / "inputs"
    samples = copy_samples("0.7-39dc329b", tmp_path_factory.mktemp("released") / "samples")
    shutil.copytree(samples, folder, ignore=shutil.ignore_patterns("nodes", "*.txt", "audit", "comparison"))
    (folder / "asks.py").write_text("def always(state):\n    return True\n")
    (folder / "log.csv").write_text(LOG)
    (folder / "replicas.csv").write_text(REPLICAS_LOG)
    assert run(["trace", "scenario", str(folder / "null-trace.json"), "-o", str(folder / "scenario.txt")]) == 0
    return folder


@pytest.mark.parametrize(
    "mode",
    [
        pytest.param(mode, id=mode.line.replace(shlex.quote(PROGRAM), "'python eager.py'"), marks=marks)
        for modes, marks in ((QUICK_MODES, ()), (SLOW_MODES, pytest.mark.slow), (JAVA_MODES, pytest.mark.external))
        for mode in modes
    ],
)
def test_each_option_takes_effect_or_is_refused(mode, inputs, monkeypatch):
    # Some options remove the violation, and `--sends auto` would then search for a minute.
    monkeypatch.setattr("precede.checker.search.deepening.AUTO_SECONDS", 8)
    assert Trial(mode, inputs, OBSERVED).find_faults(VALUES) == {}


def test_each_command_with_options_has_a_mode_that_tries_them_all():
    tried = {mode.command.callback for mode in (*QUICK_MODES, *SLOW_MODES, *JAVA_MODES) if not mode.only}
    assert [c.name for c in list_commands() if list_options(c) and c.callback not in tried] == []


def test_a_new_option_without_effect_is_found(inputs, monkeypatch):
    unused = click.Option(["--unused"], is_flag=True, expose_value=False)
    monkeypatch.setattr(cli.commands["list"], "params", [*cli.commands["list"].params, unused])
    assert Trial(Mode("list rst"), inputs, {}).find_faults(VALUES) == {"--unused": "it is ignored"}


@pytest.mark.parametrize(
    ("function", "classes", "own"),
    [
        (precede.check, [CheckOptions], {"trace"}),
        (precede.prove, [ProveOptions], {"trace"}),
        (precede.tlc, [TlcOptions, SpecOptions], set()),
        (precede.audit, [AuditOptions], {"on_line"}),
        (precede.simulate, [SimulateOptions], set()),
        (precede.explore, [ExploreOptions], {"trace"}),
        (precede.query, [QueryOptions], set()),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_function_passes_each_keyword_to_the_options_of_its_command(function, classes, own):
    """So the functions refuse what the commands refuse. A function acts on its `own` keywords itself."""
    keywords = {keyword_of(field) for options in classes for field in fields(options)}
    assert set(inspect.signature(function).parameters) - keywords == own


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: precede.check("rst", walks=5), "--walks needs --search random"),
        (lambda: precede.audit("log.csv", window=5), "--window needs --follow"),
        (lambda: precede.audit("log.csv", on_line=print), "on_line needs follow=True"),
        (lambda: precede.tlc("rst", write_spec="spec", temporal=True), "--write-spec checks no property"),
        (lambda: precede.simulate("rst", dependence=0.5), "--dependence needs a model with semantic order"),
    ],
)
def test_a_function_refuses_a_keyword_without_effect(call, message):
    with pytest.raises(UsageError, match=message):
        call()
