"""Every command that computes a result is also a function in `precede`, with the same options and the same result.

The commands and their options are those that Click knows, so a new one fails here until it has its function.
"""

import inspect
import json
import re
import shlex
import shutil

import click
import pytest

import precede
from precede.checker.cli import cli, run
from precede.checker.cli.commands.tlc import tlc_all
from precede.checker.support.verdicts import Verdict
from precede.models import Step
from precede.models.rst import RST
from precede.models.sa import SA
from tests.common.support.released import copy_samples

STUDIES = [f"study {name}" for name in ("jang", "prs", "sa", "gk", "ks")]
FUNCTIONS = {
    "prove": ["prove", "prove_claims"],
    "study claims": ["study_claims"],
    "study compare": ["study_compare"],
    "study throughput": ["study_throughput"],
    "tlc --all": ["tlc_all"],
    **{name: ["study"] for name in STUDIES},
}
"""The functions of a command, unless it has one that is named as its last word."""
NO_JOBS = {
    *("list", "node", "schema", "teach", "step", "study columns", "study plots"),  # they show what exists
    *(f"trace {word}" for word in ("show", "draw", "scenario", "export", "import", "html", "inputs")),
    *("trace gallery", "trace examples"),
    "warm-cache",  # it has no result
}
ONLY_COMMAND = {
    "tlc": {"duplicate", "lose", "crash", "restart", "partial_sends"},  # refused: no specification has faults
    "query": {"tables"},
    "trace replay": {"pdb", "step"},  # a debugger needs the terminal
    "claims": {"list", "findings", "output", "pages"},  # they print the stored verdicts
}


def list_jobs(group=cli, prefix=""):
    for word, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_jobs(command, f"{word} ")
        elif not command.hidden and prefix + word not in NO_JOBS:
            yield prefix + word, command


JOBS = dict(list_jobs()) | {"tlc --all": tlc_all}


def name_functions(job):
    return FUNCTIONS.get(job, [job.split()[-1]])


@pytest.mark.parametrize("job", JOBS)
def test_a_job_has_a_function_that_takes_its_options(job):
    options = [each for each in JOBS[job].params if isinstance(each, click.Option) and each.expose_value]
    defaults = {each.opts[-1][2:].replace("-", "_"): each.default for each in options if not each.hidden}
    parameters = {}
    for name in name_functions(job):
        parameters |= inspect.signature(getattr(precede, name)).parameters
    assert set(defaults) - set(parameters) - {"json"} == ONLY_COMMAND.get(job, set())
    numbers = {name: value for name, value in defaults.items() if type(value) in (int, float) and name in parameters}
    assert {name: parameters[name].default for name in numbers} == numbers


def case(line, verdict, *arguments, marks=pytest.mark.slow, function=None, **keywords):
    job = max((job for job in JOBS if f"{line} ".startswith(f"{job} ")), key=len)
    function = function or name_functions(job)[0]
    return pytest.param(line, function, arguments, keywords, verdict, id=line, marks=marks)


EXTERNAL = pytest.mark.external
SHORT = {"processes": 3, "warmup": 2, "measured": 5}
SHORT_FLAGS = "--processes 3 --warmup 2 --measured 5"
CASES = [
    case("check null --sends 2 --property CausalOrder", "violated", "null", sends=2, property="CausalOrder"),
    case("check rst --sends 1 --sizes", "not applicable", "rst", sends=1, sizes=True),
    case("audit log.ndjson", "violated", "log.ndjson"),
    case("audit sequence.ndjson --sequence offset", "violated", "sequence.ndjson", sequence="offset"),
    case("assumptions rst", "not applicable", "rst", marks=()),
    case(
        "assumptions --replica register.py:Register --sends 1",
        "not applicable",
        replica="register.py:Register",
        sends=1,
    ),
    case("trace replay null-trace.json", "agree", "null-trace.json", marks=()),
    case("trace shrink null-trace.json -o t.json", "proved smallest", "null-trace.json", output="t.json"),
    case("ablate rst --sends 2 --processes 2", "not applicable", RST, sends=2, processes=2),
    case("compare ks rst --sends 2", "not applicable", "ks", "rst", sends=2),
    case("minimal ks --sends 2 --processes 2", "holds", "ks", sends=2, processes=2),
    case("prove null --property CausalOrder", "violated", "null", property="CausalOrder"),
    case("prove C-KS-L1 --seeds 1", "proved", "C-KS-L1", seeds=1, function="prove_claims"),
    case("claims RST-1b --quick", "refuted", "RST-1b", quick=True),
    case("claims RST-1b --quick --check", "agree", "RST-1b", quick=True, check=True),
    case("run rst --questions 20", "holds", "rst", questions=20),
    case("explore rst --sends 2 --out a", "holds", "rst", sends=2, out="b"),
    case("query explore 'SELECT level FROM levels'", "not applicable", "explore", "SELECT level FROM levels"),
    case(f"study simulate null {SHORT_FLAGS}", "violated", "null", **SHORT),
    case(f"study compare rst {SHORT_FLAGS} --seeds 2", "not applicable", "rst", seeds=2, **SHORT),
    case("study claims study", "not applicable", "study"),
    case("bench rst --sends 1..1 --engine states", "not applicable", "rst", sends=range(1, 2), engine="states"),
    case(
        "study throughput --algorithms rst --processes 3 --deliveries 100",
        "not applicable",
        algorithms=["rst"],
        processes=3,
        deliveries=100,
    ),
    case("demo", "agree", marks=EXTERNAL),
    case("tlc --all RST-1b", "agree", "RST-1b", marks=EXTERNAL),
    case("tlc rst --sends 2", "holds", "rst", sends=2, marks=EXTERNAL),
    case("trace validate sa-trace.json", "agree", "sa-trace.json", marks=EXTERNAL),
]


def test_every_job_has_a_case():
    """A study returns what `study_claims` reads from its folder, and takes minutes."""
    assert {name for job in JOBS for name in name_functions(job)} - {each.values[1] for each in CASES} == {"study"}


@pytest.fixture
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(copy_samples("0.7-39dc329b", tmp_path / "inputs"))
    for name in ("nodes", "audit"):
        shutil.rmtree(name)


def drop_measurements(document):
    text = re.sub(r'"\w*(second|memory|cpu|questions)\w*": [\d.e-]+', "", json.dumps(document))
    return list(document) if document["format"] == "precede-run" else text


@pytest.mark.parametrize(("line", "function", "arguments", "keywords", "verdict"), CASES)
def test_a_function_returns_the_result_of_its_command(line, function, arguments, keywords, verdict, inputs, capsys):
    result = getattr(precede, function)(*arguments, **keywords)
    assert capsys.readouterr().out == ""
    assert result.verdict == verdict and isinstance(result, precede.JobResult | precede.Checked)
    assert re.search("<pre|<table|<iframe", result._repr_html_())
    assert result.exit_code == run([*shlex.split(line), "--json", "-"])
    document = json.loads(capsys.readouterr().out)
    if isinstance(next(iter(arguments), ""), str):  # a class is named differently
        assert drop_measurements(result.json) == drop_measurements(document)


@pytest.mark.slow
def test_a_class_that_no_other_process_can_import_runs():
    class Unordered(RST):
        def receive(self, state, packet):
            return Step(state, delivered=[packet.message])

    assert precede.run(Unordered, questions=200).verdict == "violated"
    result = precede.run(SA(K=5), questions=10)
    assert (result.verdict, result.json["model"]) == ("holds", "SA(K=5)")


@pytest.mark.slow
def test_classes_and_instances_get_the_results_of_their_names_under_labels_of_their_own(tmp_path):
    rows = precede.study_compare(["sa+K=4", SA(K=4), SA, SA], seeds=1, engine="model", out=tmp_path, **SHORT).rows
    assert [row["model"] for row in rows] == ["sa+K=4", "SA(K=4)", "SA", "SA #2"]
    assert rows[0]["bytes"] == rows[1]["bytes"] and rows[2]["bytes"] == rows[3]["bytes"]
    table = precede.assumptions(["rst", RST], sends=1).table
    by_name, by_class = ([cell.verdict for cell in table.get_row(label).values()] for label in ("rst", "RST"))
    assert by_name == by_class and len(by_class) == 9


def test_an_audit_says_holds_or_violated_besides_the_class_of_each_execution(tmp_path):
    logs = {
        "swapped": "a sends m1 to b\na sends m2 to b\nb delivers m2\nb delivers m1\n",
        "ordered": "a sends m1 to b\na sends m2 to b\nb delivers m1\nb delivers m2\n",
        "partial": "a sends m1 to b\nb delivers m1\nb delivers m2\n",
    }
    for name, text in logs.items():
        (tmp_path / f"{name}.log").write_text(text)
    results = [precede.audit(tmp_path / f"{name}.log") for name in logs]
    assert [result.json["verdict"] for result in results] == ["none", "synchronous", "incomplete"]
    for result, outcome in zip(results, (Verdict.VIOLATED, Verdict.HOLDS, Verdict.INCOMPLETE), strict=True):
        assert result.verdict == result.json["outcome"] == result.json["executions"][0]["outcome"] == outcome


def test_a_notebook_shows_the_text_of_a_result_as_text(tmp_path):
    (log := tmp_path / "log.csv").write_text("process,kind,message,to\na,send,m,b\nb,deliver,<img src=x>,\n")
    result = precede.audit(log)
    assert "<img" in str(result) and "<img" not in result._repr_html_()


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: precede.run(RST(), reading="RST-1b"), "already has its readings"),
        (lambda: precede.check("rst", groups=[[1, 2], [2, 3]]), "give a string"),
        (lambda: precede.claims(4), "give a string"),
        (lambda: precede.bench(RST), "by its name"),
        (lambda: precede.bench("rst", sends=range(1, 9, 2)), "from fewer sends to more"),
        (lambda: precede.bench("rst", against="nusmv"), "choose one of tlc, spin"),
        (lambda: precede.tlc_all("unheard-of"), "no run of the manifest"),
        (lambda: precede.study_throughput(algorithms=["bss"]), "are compiled"),
        (lambda: precede.demo(into="no/such/folder"), "no such folder"),
        (lambda: precede.run("rst", processes=1), "2 to 32"),
        (lambda: precede.prove("C-KS-T4"), "prove_claims"),
        (lambda: precede.replay(None), "give the trace"),
        (lambda: precede.ablate("rst", time_limit=-1), "positive number"),
        (lambda: precede.compare("ks", "rst", html="page.txt"), "ends in .html"),
        (lambda: precede.assumptions("rst", writers=2), "--writers needs --program or --replica"),
        (lambda: precede.study("lamport", out="x"), "no study"),
        (lambda: precede.study("ks", out="x", base_only=True), "for the study jang"),
        (lambda: precede.study_compare("rst", processes=[3, "many"]), "write numbers"),
    ],
)
def test_a_mistake_is_a_precede_error(call, message):
    with pytest.raises(precede.PrecedeError, match=message):
        call()


def test_format_is_the_only_field_of_a_check_that_is_no_attribute():
    result = precede.check("rst", sends=1)
    assert [name for name in result.json if callable(getattr(result, name))] == ["format"]
    assert 'json["format"]' in type(result).__doc__
