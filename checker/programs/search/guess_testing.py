"""Tests whether a program answers as a guess says, on every sequence of inputs that one of its processes can get.

There are three ways. With --merge-states, sequences that lead to the same reported state are continued only once. For
many sequences, a Python program's variables are read instead (`state_reading`). Otherwise each sequence is run.
"""

import warnings
from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import NamedTuple

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.result import Detail
from precede.checker.search.explicit.state_space import StateSpace
from .. import control
from ..child import ChildProcess
from ..conformance import Continuations, agrees_by_states, find_difference, has_same_effect, list_chunks, sample_chunks
from ..guessing import GuessedProgram
from ..nodes import Node
from ..reply_cache import node_of
from ..state_reading import OpaqueProgram, StateReader, UnexpectedReply
from .input_sequences import find_input_sequences

READ_SEQUENCES = 500_000
"""With more input sequences than this, the state of a Python program is read, so that not each must be tested."""
MANY_SEQUENCES = 3_000_000
"""The user is warned before the program is tested on more input sequences than this."""
TOO_MANY_SEQUENCES = 1_000_000_000
"""Testing more input sequences than this takes a Python program over a day. Only a sample is tested then."""
SAMPLED_SEQUENCES = 10_000
"""The size of that sample, for each process. It may show that the guess is wrong, but never that it is right."""
MANY_SEQUENCES_WARNING = (
    "no violation among the states that seem alike; testing that they are takes {:,} sequences "
    'of inputs. Fewer --sends need fewer, and --merge-states trusts the program\'s "state" instead'
)
STATES_READ = (
    "precede read the program's variables, and tried each input once on each of its {:,} states: the verdict is right "
    "only if it keeps nothing inside Python's library, and does not depend on the addresses of objects. "
    "--black-box runs it on every sequence of inputs instead"
)
STATES_NOT_READ = "precede could not read the state of the program, which {}"


class PassedTest(NamedTuple):
    """A test that a guess has passed, with `notes` for the result.

    A process can get so many `sequences` of inputs. All were run, unless only a sample was (`is_sampled`), or the
    program's variables were read instead, in `read_states` states.
    """

    sequences: int
    is_sampled: bool = False
    notes: tuple[str, ...] = ()
    read_states: int | None = None


class GuessTest:
    """The test of one guess, the `model`, which `calls` calls. `watch` has the limits.

    `opaque` says why the program's variables cannot be read, if this test or an earlier one has found that out.
    """

    def __init__(
        self, problem: Problem, model: GuessedProgram, calls: ModelCalls, watch: LimitMonitor, opaque: str | None
    ) -> None:
        self._model, self._program, self._watch, self.opaque = model, model.original, watch, opaque
        # A process that crashes and stays down, with or without its last packets, gives nobody a new sequence.
        space = StateSpace(calls, replace(problem.bounds, crashes=0, partial_sends=False), None, judge_facts=False)
        count = problem.bounds.processes
        self._automata: dict[Node, Continuations] = {
            model.start(process + 1, count): find_input_sequences(space, process, watch) for process in range(count)
        }
        """For the initial state of each process: all sequences of inputs that it gets in some run of the guess."""
        self._sequences = sum(automaton.sequences for automaton in self._automata.values())

    def run(self) -> PassedTest | None:
        """Return what was tested if the program has answered as guessed; else None."""
        answers, watch = self._model.answers, self._watch
        if self._program.merge_states:
            agrees = all(agrees_by_states(*each, answers, watch.is_interrupted) for each in self._automata.items())
            return PassedTest(self._sequences) if agrees and control.CLOCK not in answers.remarks else None
        watch.limits = replace(watch.limits, states=None)
        answers.close()
        may_read = self._may_use_bulk and self.opaque is None and not self._program.black_box
        if may_read and self._sequences > READ_SEQUENCES:
            try:
                return self._read_states()
            except OpaqueProgram as reason:
                self.opaque = str(reason)
                answers.close()
        return self._run_sequences()

    @property
    def _may_use_bulk(self) -> bool:
        """Whether an instance may hold back its replies until it has answered all that it has read (bulk mode).

        That is faster, but cannot tell which step has read the clock or drawn a random number. So the program must
        have done neither so far.
        """
        return self._model.answers.remarks == {control.CONTROLLED} and self._model.answers.has_stamps

    def _read_states(self) -> PassedTest | None:
        """Give each state of a Python program each input only once. Raises OpaqueProgram."""
        remarks: set[str] = set()
        start = partial(ChildProcess, self._program.words, self._program.answer_limit, remarks, bulk="states")
        try:
            with closing(StateReader(start, lambda states: self._watch.must_stop(states, 0, 0, 0))) as reader:
                for root, automaton in self._automata.items():
                    reader.test(root, automaton)
        except UnexpectedReply as difference:
            # Repeat these inputs in the normal way. If the reply is then as guessed, the reading was at fault.
            node, *path = difference.inputs
            for expected in path:
                node = node_of(self._model.answers.step(node, expected.event))
            if has_same_effect(node.reply.line, difference.inputs[-1].reply.line):
                raise OpaqueProgram("is not a Python program that answers alike when it is read") from None
            self._model.keep_exact(node.root, (expected.event for expected in path))
            return None
        if not remarks <= {control.CONTROLLED}:
            raise OpaqueProgram("uses a clock, random numbers, threads or other processes")
        return PassedTest(self._sequences, notes=(STATES_READ.format(reader.states),), read_states=reader.states)

    def _run_sequences(self) -> PassedTest | None:
        """Run the program on all sequences, or on a sample if they are too many."""
        answers, is_sampled = self._model.answers, self._sequences > TOO_MANY_SEQUENCES
        if self._sequences > MANY_SEQUENCES and not is_sampled and not self._watch.limits.is_nested:
            warnings.warn(MANY_SEQUENCES_WARNING.format(self._sequences), stacklevel=1)
        # Try bulk mode first. If the program then uses a clock or random numbers, repeat the test without it.
        is_bulk = self._may_use_bulk
        bulk_remarks: set[str] = set()
        difference = self._find_difference(is_sampled, bulk_remarks, is_bulk=True) if is_bulk else None
        if not is_bulk or not bulk_remarks <= {control.CONTROLLED}:
            difference = self._find_difference(is_sampled, answers.remarks, is_bulk=False)
        if difference:
            root, *path = difference
            self._model.keep_exact(root, (node.event for node in path))
        if difference or control.CLOCK in answers.remarks:
            return None
        notes = () if self.opaque is None else (STATES_NOT_READ.format(self.opaque),)
        return PassedTest(self._sequences, is_sampled, notes if is_sampled else tuple(map(Detail, notes)))

    def _find_difference(self, is_sampled: bool, remarks: set[str], is_bulk: bool) -> list[Node] | None:
        """Return a sequence that is not answered as guessed. `remarks` gets those of the instances."""
        automata, has_stamps = self._automata, self._model.answers.has_stamps
        total = sum(SAMPLED_SEQUENCES if is_sampled else automaton.longest for automaton in automata.values())

        make_chunks = partial(sample_chunks, count=SAMPLED_SEQUENCES) if is_sampled else list_chunks
        chunks = chain.from_iterable(make_chunks(root, automaton, has_stamps) for root, automaton in automata.items())

        def must_stop(sent: int) -> bool:
            is_in_vain = control.CLOCK in remarks or (is_bulk and not remarks <= {control.CONTROLLED})
            return self._watch.must_stop(sent, 0, total - sent, 0) or is_in_vain

        program = self._program
        start = partial(ChildProcess, program.words, program.answer_limit, remarks, bulk="on" if is_bulk else "off")
        return find_difference(chunks, start, must_stop)
