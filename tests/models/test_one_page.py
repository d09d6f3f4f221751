"""Tests that each one-page model takes the steps of its built-in model, and works as a user's own file."""

import ast
import re
import shutil
import sys
from contextlib import contextmanager
from copy import deepcopy
from functools import cache
from itertools import combinations
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.models import Message, Packet, Signal, Step, gk, jang, ks, sa
from precede.models.one_page.gk import GK
from precede.models.one_page.jang import Jang
from precede.models.one_page.ks import KS
from precede.models.one_page.sa import SA
from tests.common.support.one_page import CLASS_NAMES, ROOT, first_command, plant

FOLDER = ROOT / "models" / "one_page"
PROCESSES = (1, 2, 3)


def vector(counts):
    return tuple(counts.get(k, 0) for k in PROCESSES)


def matrix(counts):
    return tuple(tuple(counts.get((k, d), 0) for d in PROCESSES) for k in PROCESSES)


def tuples(CI):
    return frozenset((k, t, D) for (k, t), D in CI.items())


def full_state(page, state):
    """Return a page's state as the built-in model writes it."""
    match page:
        case KS():
            return ks.KSState(state.j, state.clock, vector(state.SR), frozenset(state.LOG.items()))
        case Jang():
            return jang.JangState(state.i, state.tau, tuples(state.CI), vector(state.DLV))
        case GK():
            MCV, ECV = vector({state.i: state.MCV_i}), vector({state.i: state.ECV_i})
            return gk.GKState(state.i, MCV, ECV, vector(state.DELIV), matrix(state.SENT_PREV), matrix(state.SENT_CONC))
        case SA():
            return sa.SAState(state.i, matrix(state.M), vector(state.DELIV))


def full_packet(page, packet):
    """The same for a packet. The built-in `ks` and `jang` read the timestamp from the message's number."""
    match page, packet.control:
        case KS(), (timestamp, O_M):
            assert timestamp == packet.message.number
            return packet._replace(control=frozenset(O_M.items()))
        case Jang(), (timestamp, CI, DC):
            assert timestamp == packet.message.number
            return packet._replace(control=jang.JangControl(tuples(CI), frozenset(DC)))
        case GK(), (SP, SC):
            return packet._replace(control=gk.GKControl(matrix(SP), matrix(SC)))
        case SA(), counts:
            return packet._replace(control=vector(counts) if isinstance(packet, Signal) else matrix(counts))


def alternatives(steps):
    return [steps] if isinstance(steps, Step) else list(steps or ())


def compare_on_all_runs(page, full, sends):
    """Call both models with every state and event of all runs, and return the number of distinct calls.

    The runs are those of the built-in model, with unordered channels. They begin alike, and each step of one model is
    a step of the other, so the page has the same runs.
    """
    starts = [page.start(me, len(PROCESSES)) for me in PROCESSES]
    on_page = {full_state(page, state): state for state in starts}
    assert list(on_page) == [full.start(me, len(PROCESSES)) for me in PROCESSES]

    @cache
    def steps(state, event):
        method = {Message: "send", Packet: "receive", Signal: "signal"}[type(event)]
        translated = []
        for step in alternatives(getattr(page, method)(deepcopy(on_page[state]), deepcopy(on_page.get(event, event)))):
            after, packets = full_state(page, step.state), {full_packet(page, sent): sent for sent in step.packets}
            on_page.update({after: step.state} | packets)
            if isinstance(page, KS | Jang):
                assert page.state_facts(step.state) == full.state_facts(after)
                assert all(page.packet_facts(own) == full.packet_facts(packet) for packet, own in packets.items())
            translated.append((after, set(packets), tuple(step.delivered), step.depends_on))
        expected = alternatives(getattr(full, method)(state, event))
        assert translated == [(step.state, set(step.packets), step.delivered, step.depends_on) for step in expected]
        return expected

    def events(me, sent, network):
        yield from (packet for packet in network if packet.to == me)
        if len(sent) < sends:
            for size in (1,) if page.load == "unicast" else (1, 2):
                for dests in combinations(set(PROCESSES) - {me}, size):
                    yield Message(me, sent.count(me) + 1, frozenset(dests))

    reached = {(tuple(on_page), (), frozenset())}
    pending = list(reached)
    while pending:
        states, sent, network = pending.pop()
        for me, state in zip(PROCESSES, states, strict=True):
            for event in events(me, sent, network):
                senders = tuple(sorted((*sent, me))) if isinstance(event, Message) else sent
                for step in steps(state, event):
                    after = (*states[: me - 1], step.state, *states[me:]), senders, network - {event} | {*step.packets}
                    if after not in reached:
                        reached.add(after)
                        pending.append(after)
    return steps.cache_info().currsize


@contextmanager
def executed_lines(file):
    """Collect the numbers of the lines of a file that run."""
    lines = set()

    def trace_lines(frame, event, argument):
        lines.add(frame.f_lineno)
        return trace_lines

    previous = sys.gettrace()
    sys.settrace(lambda frame, event, argument: trace_lines if frame.f_code.co_filename == file else None)
    try:
        yield lines
    finally:
        sys.settrace(previous)


def statement_lines(file):
    """Return the first line of each statement in a function, except for the docstrings."""
    functions = [node for node in ast.walk(ast.parse(Path(file).read_bytes())) if isinstance(node, ast.FunctionDef)]
    nodes = (node for function in functions for statement in function.body[1:] for node in ast.walk(statement))
    return {node.lineno for node in nodes if isinstance(node, ast.stmt)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page", "full", "sends", "calls"),
    [
        pytest.param(KS(), ks.KS(), 3, 2283, id="ks"),
        pytest.param(Jang(), jang.Jang(), 3, 2283, id="jang"),
        pytest.param(GK(), gk.GK(), 3, 7995, id="gk"),
        pytest.param(SA(k=1), sa.SA(K=1), 4, 1224, id="sa"),
    ],
)
def test_a_page_takes_the_steps_of_the_built_in_model_on_runs_that_execute_every_line(page, full, sends, calls):
    file = page.start.__code__.co_filename
    with executed_lines(file) as lines:
        assert compare_on_all_runs(page, full, sends) == calls
    assert statement_lines(file) - lines == set()


@pytest.mark.parametrize("name", CLASS_NAMES)
def test_a_page_imports_only_the_interface_and_the_standard_library(name):
    nodes = list(ast.walk(ast.parse((FOLDER / f"{name}.py").read_bytes())))
    modules = {"." * node.level + node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    modules |= {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    assert modules - sys.stdlib_module_names == {"precede.models"}


@pytest.mark.parametrize(("name", "module"), CLASS_NAMES.items())
def test_precede_list_leads_to_the_pages_and_then_to_the_full_versions(name, module, capsys):
    assert run(["list", name]) == 0
    named = [Path(file).resolve() for file in re.findall(r"(?m).*  (\S.*\.(?:py|tla))$", capsys.readouterr().out)]
    expected = [f"models/one_page/{name}.py", f"tla/one_page/{module}.tla", f"models/{name}.py", f"tla/{module}.tla"]
    assert named == [ROOT / file for file in expected] and all(map(Path.is_file, named))


@pytest.fixture
def copied(name, tmp_path, monkeypatch):
    """The page, alone in the current folder."""
    monkeypatch.chdir(tmp_path)
    return Path(shutil.copy(FOLDER / f"{name}.py", tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize("name", CLASS_NAMES)
def test_a_copy_is_checked_by_the_command_in_its_first_comment(name, copied, capsys):
    assert run([*first_command(copied), "--verbose"]) == 0
    printed = capsys.readouterr().out
    assert "holds for all runs of 3 processes" in printed and "every labelled step was executed" in printed


@pytest.mark.slow
@pytest.mark.sample(1, always=("ks",))
@pytest.mark.parametrize("name", CLASS_NAMES)
def test_a_copy_is_proved(name, copied, capsys):
    properties = ["CausalOrder", "Delivery", *(["Minimality"] if name in ("ks", "jang") else [])]
    options = [f"--property={each}" for each in properties]
    assert run(["prove", f"{copied.name}:{CLASS_NAMES[name]}", "--sends", "2", *options]) == 0
    assert re.findall(r"(?m)^  (\w+) +proved$", capsys.readouterr().out) == properties


CHECK_MINIMALITY = ["check", "ks.py", "--sends", "3", "--property", "Minimality"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ks"])
def test_the_page_of_ks_is_minimal_in_the_sense_of_its_paper(copied, capsys):
    assert run(CHECK_MINIMALITY) == 0
    assert "holds for all runs of 3 processes" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ks"])
@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        pytest.param("LOG[s, t] = LOG[s, t] - Dests", "pass", id="SND(3) removes nothing"),
        pytest.param("(O_M[s, t] - Dests) | {d}", "O_M[s, t]", id="SND(2) keeps the other destinations"),
    ],
)
def test_minimality_finds_a_redundant_fact(right, wrong, copied, capsys):
    plant(copied, right, wrong)
    assert run(CHECK_MINIMALITY) == 12
    assert "the redundant fact" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ks"])
def test_a_receiver_needs_entries_about_its_own_messages_only_to_keep_its_log_minimal(copied, capsys):
    plant(copied, "O_M = dict(LOG)", "O_M = {(s, t): LOG[s, t] for s, t in LOG if s != d}")
    assert run(["check", "ks.py", "--sends", "3"]) == 0
    assert run(CHECK_MINIMALITY) == 12
    assert "the redundant fact" in " ".join(capsys.readouterr().out.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "right", "wrong", "steps"),
    [
        pytest.param("ks", "O_M = {(k, t_k): Dests} | O_M", "O_M = dict(O_M)", 4, id="RCV(3) does not insert"),
        pytest.param("jang", "{(j, tau_m): D - {i}}", "{(j, tau_m): D & {i}}", 4, id="R4 keeps only the receiver"),
        pytest.param("gk", "SC[i, d] += 1", "SC[i, d] += d == j", 4, id="R3 counts one copy"),
        pytest.param("sa", "control=column(M, j))", "control={})", 7, id="x2 attaches no column"),
    ],
)
def test_that_command_finds_a_planted_mistake(name, right, wrong, steps, copied, capsys):
    plant(copied, right, wrong)
    assert run(first_command(copied)) == 12
    printed = capsys.readouterr().out
    assert "violated: CausalOrder" in printed and f"shortest counterexample: {steps} steps" in printed
