"""The state space: it holds all interned objects, and calls the model for the local steps that the kernels lack.

Start at `compute_missing`. A search passes it the steps that it has met for the first time, such as "local state 17
receives packet 5". Many local states differ only in their pasts, so a step is computed in two phases: a `call_*` method
caches the model's answer for their common model state, and then a `build_*` method adds the causal past.

`begin_*` and `finish_*` split a `call_*` method in two, so that worker processes can make the calls meanwhile.
Some missing pairs are model queries: calls of the model that a check or the coverage needs, and that yield no step.
"""

__lazy_modules__ = ["precede.checker.core.scenario"]

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from operator import call
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import Crashed, OptionalStep
from precede.checker.core.scenario import Scenario
from precede.checker.support.errors import ModelError, UsageError
from precede.models import Joint, Message, Model, Packet, Signal, State, Step
from .calls import call_batches
from .calls.call_batches import RECEIVE_COLUMNS, SEND_COLUMNS, list_new_receives, list_new_sends, prepare_receives
from .calls.call_results import ResultStore
from .calls.parallel_calls import (
    FACTS,
    INTERNAL_CALL,
    RECEIVE,
    SEND,
    CallBatch,
    Interrupted,
    Meanwhile,
    ParallelCaller,
    do_nothing,
)
from .calls.speculative_calls import SpeculativeCalls
from .checks.local_checks import FAILED
from .states.actions import number_places
from .states.enabled_actions import FIFO, FIFO_DELIVERY, RENDEZVOUS, UNORDERED
from .states.missing_steps import deduplicate_missing, new_missing_steps, store_receive_steps, without_queries
from .steps import local_steps
from .steps.local_steps import INTERNAL, build_fault_steps, build_steps, intern_start
from .steps.step_errors import raise_step_error
from .storage.allocation import append, reserve, reserve_hashed
from .storage.hashing import reserve_map
from .storage.interning import intern_joint
from .storage.send_choices import build_scenario_masks, message_bit, number_destination_sets
from .storage.settings import ScenarioMasks, StepRules, SystemConfig
from .storage.step_tables import NO_ANSWER, MissingSteps, ModelTables, ProtocolTables, StepBatch
from .storage.tables import CRASHED_ID, NONE, Array, Storage

CHANNEL_RULES = {"unordered": UNORDERED, "fifo": FIFO, "fifo-delivery": FIFO_DELIVERY, "rendezvous": RENDEZVOUS}

KernelRunner = Callable[[Callable[[], object]], object]

CHUNK_SIZE = 100_000
"""The number of local steps for which capacity is reserved at a time."""
MIN_PLAIN_CALLS, MAX_PLAIN_CALLS = 4, 256
"""The plain calls of `receive` in a row that repay their preparation, and the most that are prepared."""
PAUSE_CALLS = 64
"""After fewer plain calls in a row, so many calls are made one by one."""
NONE_SKIPPED = np.zeros((0, 0), np.uint8)
"""In place of a mask of the sends that are left out, by sender and choice of destinations."""


class InternalAnswers(NamedTuple):
    """The model's internal steps in some local states. Each entry is a row of `CallResults`, or NO_ANSWER."""

    every: Array
    forced: Array  # only the steps that are not optional

    def select(self, which: Array) -> InternalAnswers:
        """Return the entries that a mask or an array of indices selects."""
        return InternalAnswers(self.every[which], self.forced[which])


class StateSpace(Storage):
    """All interned objects of one exploration. Process p of the model is index p - 1 here."""

    def __init__(self, calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, judge_facts: bool) -> None:
        self.calls = calls  # checked access to the model
        self.bounds = bounds
        self.scenario = scenario
        self.processes = bounds.processes
        self.per_process = bounds.per_process  # the most messages that one process sends
        # `sets` are the destination sets by number. `choices[p]` has the numbers of those of process p, padded with -1.
        self.sets, self.choices = number_destination_sets(bounds, scenario)
        self.script: ScenarioMasks = build_scenario_masks(bounds, scenario, self.sets, self.choices)
        self.words = -(-self.processes * self.per_process // 64)  # in a mask with a bit for each message; rounded up
        # The room for packets in transit in a state vector; a search may raise it.
        self.max_packets = bounds.sends * max(len(dests) for dests in self.sets) + bounds.duplicates
        if bounds.restarts and not call_batches.fits_send_key(self.per_process, self.choices):
            raise UsageError("--restart: too many sends and destination sets; lower --sends-per-process")
        self._orders_by_events = self.tracks_delivery_order = False
        """Both are set by `track_delivery_order`; the first only for a semantic model."""
        self.system = configure_system(calls, bounds, width=self.choices.shape[1])
        self.model = ResultStore(calls, bounds, self.sets, self.words, judge_facts)  # the model's results
        self.caller = ParallelCaller(self)  # shares the calls among worker processes
        self.speculative = SpeculativeCalls(self)  # the calls that perhaps no run makes
        # What the kernels need to build and check a local step.
        self.rules = StepRules(
            dest_bits=np.array([sum(1 << (d - 1) for d in dests) for dests in self.sets], np.uint64),
            per_process=self.per_process,
            judge_facts=judge_facts,
            has_internal=self.system.has_internal,
            takes_own=bounds.self_addressed == "at-send",
            error=np.zeros(2, np.int64),
        )
        self.starts = np.zeros(0, np.int32)  # if processes may crash: the initial model state of each
        # The features that few models use: carried messages, recovery, and the notices of a failure detector.
        self.protocol = ProtocolTables(
            forwards=self.model.forwards,
            partial_sends=bounds.cuts_sends,
            recovers=calls.recovers,
            kinds=self.model.kinds,
            first_named=self.model.first_named.items,
            named=self.model.named.items,
            carried=np.zeros(0, np.int32),
            notices=np.zeros((0, 0), np.int32),
            events=np.zeros(0, np.int64),
            delivers_stored=np.zeros(1, np.int64),
        )
        self._messages: dict[tuple[int, ...], Message] = {}  # cache of `_build_message`
        self._survivors: dict[int, int] = {CRASHED_ID: CRASHED_ID}  # cache of `_find_survivor`
        super().__init__(self.processes, self.words)

    @property
    def graded(self) -> bool:
        """Whether all runs to a state have the same length, so that a search may discard earlier levels."""
        return self.system.direct and not self.rules.takes_own  # a packet to oneself may take a step more

    @property
    def model_tables(self) -> ModelTables:
        """The results of the model's calls as they are now, for one call of a kernel."""
        model = self.model
        return ModelTables(
            answers=model.answers,
            delivered=model.delivered,
            copied=model.copied,
            messages=model.message_table,
            copies=model.copy_table,
            state_facts=model.facts.of_states,
            packet_facts=model.facts.of_copies,
            protocol=self.protocol,
        )

    def keep_objects(self) -> None:
        """Keep the states and packets that the model returns. `is` can tell them from those built from keys."""
        self.model.keeps_objects = self.caller.stays_in_process = True

    def track_delivery_order(self) -> None:
        """Make the order of each process's deliveries part of its state.

        A semantic model, which declares for each message on which earlier event it depends, has it there already.
        """
        self.tracks_delivery_order = True
        if not self.calls.model.semantic:
            self.model.no_dependency = local_steps.IN_ORDER
        elif not self.calls.model.direct:
            raise UsageError("the order of deliveries cannot be checked for a model that is semantic and not direct")
        else:
            self._orders_by_events = True

    def check_queued_packets(self) -> None:
        """Also report a packet that the model would refuse without need while it is still queued behind others."""
        self.system = self.system._replace(checks_queued=self.system.queued)

    def check_fifo_order(self) -> None:
        """Flag the steps that deliver a message before an earlier one of its sender."""
        self.rules = self.rules._replace(checks_fifo=True)

    def scripted_choice(self, local: int) -> int:
        """Return which of its destination sets the scenario lets a local state send to now; -1 if none."""
        past, sent = self.locals.past[local], self.locals.sent[local]
        owner = self.pasts.owner[past]
        must_wait = np.any(self.script.after[owner, sent] & ~self.pasts.own[past])
        return -1 if must_wait else int(self.script.choice[owner, sent])

    def count_sends(self, rows: Array) -> Array:
        """Return how many messages each process has sent in these states (shape: states, processes)."""
        sent: Array = self.locals.sent[rows[:, : self.processes]]
        return sent

    def delivery_masks(self, rows: Array) -> Array:
        """Return the mask of the messages that each process has delivered (shape: states, processes, words)."""
        masks: Array = self.pasts.own[self.locals.past[rows[:, : self.processes]]]
        return masks

    def count_deliveries(self, rows: Array) -> Array:
        """Return the number of deliveries at all processes, for each of these states."""
        # This counts the bits that are set. `unpackbits` takes only bytes, so each word is viewed as eight.
        counts: Array = np.unpackbits(self.delivery_masks(rows).view(np.uint8), axis=2).sum(axis=(1, 2))
        return counts

    def has_message(self, mask: Array, message: MessageId) -> bool:
        """Return whether a mask of messages holds this one."""
        word, bit = divmod(message_bit(message, self.per_process), 64)
        return bool(int(mask[word]) >> bit & 1)

    def initial_state(self) -> Array:
        """Intern the initial global state and return its state vector, which is always the same."""
        row = np.zeros(self.system.head + self.max_packets, np.int32)
        starts: list[int] = []
        facts = self.model.facts.of_states
        for process in range(self.processes):
            starts.append(self.model.states.intern(self.calls.start(process + 1)))
            self._flush()
            self.pasts, self.locals = reserve_hashed(self.pasts, 2), reserve_hashed(self.locals, 2)
            row[process] = intern_start(self.kernel_tables, facts, starts[-1], process)
        if self.bounds.crashes:
            self.starts = np.array(starts, np.int32)
        if self.calls.detects_crashes:
            everyone = range(1, self.processes + 1)
            notices = [[self.model.intern_copy(Signal(p, to, Crashed(p))) for to in everyone] for p in everyone]
            self.protocol = self.protocol._replace(notices=np.array(notices, np.int32))
        return row

    def new_missing(self, rows: int, successors: int) -> MissingSteps:
        """Return empty lists for the missing steps of `rows` states with `successors` successors each."""
        return new_missing_steps(self.processes, rows, self.max_missing_pairs(successors))

    def max_missing_pairs(self, successors: int) -> int:
        """Return an upper bound on the number of receipts and model queries that can be missing for one state."""
        recoveries = self.processes if self.system.reports_recoveries else 0
        return self.max_packets + recoveries + (successors if self.system.channel == RENDEZVOUS else 0)

    def compute_missing(self, missing: MissingSteps, interrupted: Interrupted) -> bool:
        """Call the model for the local steps that a kernel lacked, and store them; return False if interrupted.

        This changes `missing`: repeated entries are removed, and so are the model queries, once they are answered.
        """
        self.known_steps = reserve_map(self.known_steps, int(missing.pair_count[0]))
        deduplicate_missing(missing, self.known_steps, self.locals)
        if self.system.checks_queued or self.system.reports_recoveries:
            self.speculative.answer_queries(missing)
        # First make all calls of the model, which can be interrupted; then build the steps from their results.
        pairs = missing.pairs[: missing.pair_count[0]]
        senders, others = missing.locals[: missing.local_count[0]], missing.others[: missing.other_count[0]]
        if not self.call_receives(pairs, interrupted):
            return False
        if len(senders) and not self.call_sends(senders, interrupted):
            return False
        internal = self.call_internals(others, interrupted)
        if internal is None:
            return False
        store_receive_steps(missing.pairs, self.known_steps, self.build_receipts(pairs))
        if len(senders):
            self.build_sends(senders)
        if len(others):
            self.build_internals_and_faults(others, internal)
        self._compute_joint_steps(missing.joints[: missing.joint_count[0]])
        return True

    def call_receives(self, pairs: Array, interrupted: Interrupted) -> bool:
        """Call the model for distinct (local state, packet) pairs; return False if interrupted."""
        return self.finish_receives(CallBatch(RECEIVE, self._list_new_receives(pairs)), interrupted)

    def begin_receives(self, pairs: Array) -> CallBatch:
        """Let the workers begin `call_receives`. Pass the batches to `finish_receives` in the same order."""
        return self.caller.begin(RECEIVE, self._list_new_receives(pairs))

    def _list_new_receives(self, pairs: Array) -> Array:
        """Return the calls that these pairs need and the cache lacks, each as (model state, model's packet)."""
        wanted = np.zeros((len(pairs), RECEIVE_COLUMNS), np.int32)
        self.receive_cache = reserve_map(self.receive_cache, len(pairs))
        return wanted[: list_new_receives(self.locals, self.packets, self.receive_cache, pairs, wanted)]

    def finish_receives(self, batch: CallBatch, interrupted: Interrupted) -> bool:
        """Cache the results of a batch of receipts; return False if interrupted."""
        states, copies = self.model.states, self.model.copies
        wanted = batch.requests
        self._prefetch(lambda: [(states[s], copies[c]) for s, c in wanted.tolist()], interrupted)
        values = self.caller.finish(batch, interrupted)
        if values is None or not self._flush(interrupted):
            return False
        call_batches.cache_receive_results(self.receive_cache, wanted, np.array(values, np.int32))
        return True

    def call_sends(
        self, senders: Array, interrupted: Interrupted, meanwhile: Meanwhile = do_nothing, skipped: Array = NONE_SKIPPED
    ) -> bool:
        """Like `call_receives`, for the sends of local states. `meanwhile` runs along with the calls, or before.

        `build_sends` must get the same mask of `skipped` sends, and stores no step for them.
        """
        batch = self._begin_sends(senders, skipped)
        meanwhile()
        return self._finish_sends(batch, interrupted)

    def _begin_sends(self, senders: Array, skipped: Array = NONE_SKIPPED) -> CallBatch:
        wanted = np.zeros((len(senders) * self.choices.shape[1], SEND_COLUMNS), np.int32)
        self.send_cache = reserve_map(self.send_cache, len(wanted))
        found = list_new_sends(self.kernel_tables, self.choices, self.send_cache, senders, skipped, wanted)
        return self.caller.begin(SEND, wanted[:found])

    def _finish_sends(self, batch: CallBatch, interrupted: Interrupted) -> bool:
        states = self.model.states
        wanted = batch.requests
        self._prefetch(lambda: [(states[s], self._build_message(*m)) for s, *m in wanted.tolist()], interrupted)
        with self.calls.marks_apart() if self.scenario else nullcontext():  # a scenario allows only some of these sends
            values = self.caller.finish(batch, interrupted)
        if values is None or not self._flush(interrupted):
            return False
        call_batches.cache_send_results(self.send_cache, self.choices, wanted, np.array(values, np.int32))
        return True

    def begin_calls(self, missing: MissingSteps) -> tuple[CallBatch, CallBatch]:
        """Let the workers begin the receipts and sends for `missing`. Call `finish_calls` before `compute_missing`."""
        receipts = self.begin_receives(without_queries(missing.pairs[: missing.pair_count[0]]))
        return receipts, self._begin_sends(np.unique(missing.locals[: missing.local_count[0]]))

    def finish_calls(self, batches: tuple[CallBatch, CallBatch], interrupted: Interrupted) -> bool:
        """Cache the results of `begin_calls`, in the order in which it was called; return False if interrupted."""
        return self.finish_receives(batches[0], interrupted) and self._finish_sends(batches[1], interrupted)

    # The default `bool` is a function that returns False: never interrupted.
    def _flush(self, interrupted: Interrupted = bool) -> bool:
        """Bring the tables of results up to date, with the facts of new values; return False if interrupted."""
        model = self.model
        model.flush()
        if not model.check_facts:
            return True
        requests = model.facts.list_missing(len(model.states), len(model.copies))
        if not len(requests):
            return True
        results = self.caller.call_all(FACTS, requests, interrupted)
        if results is not None:
            model.facts.store(requests, results)
        return results is not None

    def make_calls(self, kind: int, requests: Array, interrupted: Interrupted) -> list[int] | None:
        """Make calls in this process and store their steps. Return the index of each result; None if interrupted.

        An internal call gives two indices in a row (see `InternalAnswers`), and a FACTS call its packed facts. An error
        is stored in place of a result, and counts only if a search takes that step.
        """
        if kind == RECEIVE:
            return self._make_receives(requests, interrupted)
        model, store = self.model, self.model.store
        values: list[int] = []
        for request in requests.tolist():
            if interrupted():
                return None
            if kind == FACTS:
                values.append(model.compute_facts(*request))
            elif kind == INTERNAL_CALL:
                values += self._store_internal_steps(*request)
            else:
                try:
                    values.append(store(self.run_model_send(*request)))
                except ModelError as error:
                    values.append(model.store_failure(error))
        return values

    def _make_receives(self, requests: Array, interrupted: Interrupted) -> list[int] | None:
        model, store = self.model, self.model.store
        states, copies = requests.T.tolist()
        packets = [*model.copies.values_of(copies)]
        values: list[int] = []
        while (begin := len(values)) < len(states):
            end = len(states)
            if model.passes_keys:
                part = slice(begin, begin + MAX_PLAIN_CALLS)
                values += (plain := model.receive_plainly(states[part], packets[part], interrupted))
                begin, end = len(values), len(values) + (1 if len(plain) >= MIN_PLAIN_CALLS else PAUSE_CALLS)
            for state, packet in zip(model.get_arguments(states[begin:end]), packets[begin:end], strict=True):
                if interrupted():
                    return None
                try:
                    values.append(store(steps) if (steps := self._receive(state, packet)) else NO_ANSWER)
                except ModelError as error:
                    values.append(model.store_failure(error))
        return values

    def _store_internal_steps(self, model: int, owner: int) -> tuple[int, int]:
        """Call the model, and return the index of all its internal steps and that of the forced ones among them."""
        try:
            steps = self.calls.internal(owner + 1, self.model.get_argument(model)) if model != CRASHED_ID else ()
        except ModelError as error:
            failure = self.model.store_failure(error)
            return failure, failure
        every = self.model.store(steps)
        if "optional" not in self.calls.hooks:
            return every, every
        return every, self.model.store([step for step in steps if type(step) is not OptionalStep])

    def run_model_receive(self, model: int, copy: int) -> Sequence[Step]:
        """Return the model's steps when the model state number `model` is offered the packet number `copy`."""
        return self._receive(self.model.states[model], self.model.copies[copy])

    def _receive(self, state: State, packet: Packet | Signal) -> Sequence[Step]:
        return self.calls.receive(state, packet) if isinstance(packet, Packet) else self.calls.signal(state, packet)

    def run_model_send(self, model: int, owner: int, number: int, choice: int, earlier: int) -> Sequence[Step]:
        """Return the model's steps when `owner` sends its message `number` to the set `sets[choices[owner, choice]]`.

        The process counts its messages from its last restart, before which it had sent `earlier` ones.
        """
        steps = self.calls.send(self.model.get_argument(model), self._build_message(owner, number, choice, earlier))
        if self._orders_by_events and self.rules.takes_own and any(p.to == p.sender for s in steps for p in s.packets):
            raise UsageError(
                "--self at-send: the order of deliveries cannot be checked for a semantic model whose own copy waits; "
                "choose --self network"
            )
        return steps

    def _build_message(self, owner: int, number: int, choice: int, earlier: int) -> Message:
        """Return the argument of `send`. Equal ones are one object, for the caches, unless the model could tell."""
        key = owner, number, choice, earlier
        if self.calls.identity or (message := self._messages.get(key)) is None:
            dests = self.sets[self.choices[owner, choice]]
            message = self._messages[key] = self.calls.build_message(owner + 1, number, dests, earlier)
        return message

    def _prefetch(self, wanted: Callable[[], list[tuple[Any, Any]]], interrupted: Interrupted) -> None:
        """If the model is an external program, send it the `wanted` (state, input) pairs in one batch."""
        if program := self.calls.program:
            program.ask_ahead(wanted(), interrupted)

    def call_internals(self, locals_: Array, interrupted: Interrupted) -> InternalAnswers | None:
        """Call the model for the internal steps of local states; return None if interrupted."""
        has_optional = "optional" in self.calls.hooks
        program = self.calls.program
        if program and not program.sets_timers and not has_optional:
            return InternalAnswers(*np.full((2, len(locals_)), NO_ANSWER, np.int32))
        states = self.model.states
        models = self.locals.model[locals_]
        self._prefetch(lambda: [(states[s], None) for s in models.tolist() if s != CRASHED_ID], interrupted)
        # One call is enough for all local states with the same model state and process. `places` spreads the results.
        keys = models.astype(np.int64) * self.processes + self.pasts.owner[self.locals.past[locals_]]
        distinct, first, places = np.unique(keys, return_index=True, return_inverse=True)
        order = np.argsort(first)  # new states get their numbers in the order of the local states
        requests = np.column_stack(np.divmod(distinct[order], self.processes)).astype(np.int32)
        results = self.caller.call_all(INTERNAL_CALL, requests, interrupted)
        if results is None or not self._flush(interrupted):
            return None
        answers = np.zeros((len(distinct), 2), np.int32)
        answers[order] = np.array(results, np.int32).reshape(-1, 2)  # back in the order of `distinct`
        return InternalAnswers(every=answers[:, 0], forced=answers[:, 1]).select(places)

    def build_receipts(self, pairs: Array, run: KernelRunner = call) -> Array:
        """Build the receive steps from cached calls. Return each pair's first step; negative if it must wait.

        `run` calls the kernel that does most of this work. No table may grow before it returns.
        """
        work = new_step_batch(len(pairs))
        prepare_receives(self.kernel_tables, self.receive_cache, pairs, work)
        incoming = self.protocol.carried[pairs[:, 1]] if self.protocol.forwards and len(pairs) else None
        self._build_batch(work, incoming, run)
        return work.result

    def build_sends(self, wanted: Array, run: KernelRunner = call, skipped: Array = NONE_SKIPPED) -> None:
        """Build the send steps of these local states from cached calls; `run` is as in `build_receipts`."""
        width = self.choices.shape[1]
        work = new_step_batch(len(wanted) * width)
        scratch = np.zeros(SEND_COLUMNS, np.int32)
        call_batches.prepare_sends(self.kernel_tables, self.choices, self.send_cache, wanted, skipped, work, scratch)
        self._build_batch(work, run=run)
        # Each local state gets `width` entries in a row, one for each choice of destinations, and keeps the first
        # index.
        self.locals.sends[wanted] = int(self.send_steps.size[0]) + width * np.arange(len(wanted))
        append(self.send_steps, work.result)
        if self.scenario:
            self.speculative.count_scripted_sends(wanted)

    def build_internals_and_faults(self, wanted: Array, internal: InternalAnswers) -> None:
        """Build the internal steps and faults of these local states."""
        work = new_step_batch(len(wanted))
        work.local[:] = wanted
        work.kind[:] = INTERNAL
        work.answer[:] = internal.every
        work.result[:] = NONE  # it stays for a local state without internal steps
        if self.system.has_internal:
            local_steps.flag_needless_delays(self.kernel_tables, self.model_tables, wanted, internal.forced)
        self._build_batch(work)
        self.locals.internal[wanted] = work.result
        if len(self.starts):  # empty unless the bound allows crashes
            models = self.locals.model[wanted].tolist() if self.protocol.recovers else []
            survivors = np.array([*map(self._find_survivor, models)], np.int32)
            may_duplicate = self.protocol.partial_sends and self.bounds.duplicates > 0
            self._reserve(2 * len(wanted) if may_duplicate else len(wanted))  # `build_crash` then adds a second step
            build_fault_steps(self.kernel_tables, self.model_tables, wanted, self.starts, survivors)

    def settle(self, locals_: Array) -> Array:
        """Return these local states as they are once a crash can no longer cut their last step short.

        With `--partial-sends` a local state remembers the packets of its last step. Here they are forgotten.
        """
        if not self.protocol.partial_sends or not len(locals_):
            return locals_
        distinct, places = np.unique(locals_, return_inverse=True)
        self._reserve(len(distinct))
        local_steps.settle_locals(self.kernel_tables, self.protocol, distinct)  # which overwrites `distinct`
        settled: Array = distinct[places]
        return settled

    def _find_survivor(self, model: int) -> int:
        """Return the number of the model state in which a process restarts if it crashes in the state `model`.

        That is CRASHED_ID if `recover` raises. The bound may allow no such restart, so the call is speculative.
        """
        if model not in self._survivors:
            try:
                with self.calls.marks_apart():
                    self._survivors[model] = self.model.states.intern(self.calls.recover(self.model.states[model]))
            except ModelError as error:
                self.model.defer(error)
                self._survivors[model] = CRASHED_ID
            self._flush()
        return self._survivors[model]

    def _build_batch(self, work: StepBatch, incoming: Array | None = None, run: KernelRunner = call) -> None:
        """Build local steps in chunks, which limits the memory reserved for the worst case."""
        model = self.model
        incoming = np.zeros(0, np.int32) if incoming is None else incoming
        # With forwarding, each packet of a step also needs room for the list of the messages that it carries.
        cost_per_step = model.max_transmitted if model.forwards else 1
        chunk = max(1, CHUNK_SIZE // model.max_alternatives // cost_per_step)
        for begin in range(0, len(work.local), chunk):
            end = min(begin + chunk, len(work.local))
            self._reserve((end - begin) * model.max_alternatives)
            run(partial(build_steps, self.kernel_tables, self.model_tables, work, incoming, begin, end))
        error, process = self.rules.error.tolist()  # a kernel cannot raise
        if error:
            raise_step_error(self.calls, error, process + 1, tracks_forwarding=self.protocol.forwards)
        self.calls.delivers_stored |= bool(self.protocol.delivers_stored[0])

    def _reserve(self, steps: int) -> None:
        """Reserve capacity for this many local steps, and bring `protocol` up to date."""
        model, protocol = self.model, self.protocol
        messages = self.bounds.sends + 1
        # The most cells that one step can add to the lists of messages that processes hold or store.
        held = 0 if self.system.direct else messages
        if protocol.forwards or protocol.partial_sends or protocol.recovers:
            held = 3 * messages + model.max_transmitted * (1 + model.max_named)
        self.reserve_steps(steps, model.max_delivered, model.max_transmitted + len(protocol.notices), held)
        if protocol.forwards and len(protocol.carried) < len(self.packets.event):
            protocol.carried.resize(len(self.packets.event), refcheck=False)
        needed = 2 * messages + model.max_named + model.max_delivered
        if len(protocol.events) < needed:
            protocol.events.resize(needed, refcheck=False)
        if protocol.kinds is not model.kinds:
            self.protocol = protocol._replace(kinds=model.kinds)

    def _compute_joint_steps(self, wanted: Array) -> None:
        """Compute the steps that all processes take together, for each combination of local states in `wanted`."""
        distinct = np.unique(wanted, axis=0) if len(wanted) else wanted
        self.joints = reserve_hashed(self.joints, len(distinct))
        numbers: list[int] = []  # for each combination: its number in `joints`
        first: list[int] = []  # for each combination: the index of its first alternative, or -1
        states: list[list[int]] = []  # for each alternative: the new model state of each process
        more: list[bool] = []  # for each alternative: whether another of the same combination follows
        failed: list[int] = []  # the combinations on which the model raises; they get one step that changes nothing
        for row in distinct:
            numbers.append(intern_joint(self.joints, row, self.processes))
            models = [int(self.locals.model[local]) for local in row]
            before = tuple(self.model.states[m] for m in models)
            try:
                joint = () if CRASHED_ID in models else self.calls.joint(before)
            except ModelError as error:
                self.model.defer(error)
                failed.append(numbers[-1])
                joint = (Joint("", before),)
            answers = self.model.store_joint(joint)
            first.append(len(states) if answers else -1)
            states += answers
            more += [index + 1 < len(answers) for index in range(len(answers))]
        if not numbers:
            return
        self._flush()
        total = len(states)
        self.locals = reserve_hashed(self.locals, total * self.processes + 1)
        reserve(self.joint_steps, total)
        if self.protocol.partial_sends:
            self._reserve(total * self.processes)
        local_steps.build_joint_steps(
            self.kernel_tables,
            self.model_tables,
            np.array(numbers, np.int64),
            np.array(first, np.int64),
            np.array(states, np.int32).reshape(-1, self.processes),
            np.array(more, np.int32),
        )
        self.joint_steps.flags[self.joints.first[failed]] |= FAILED


def configure_system(calls: ModelCalls, bounds: Bounds, width: int) -> SystemConfig:
    """Return what the kernels need to list the steps of a global state. `width` is as in `SystemConfig`."""
    faulty = any(bounds.faults)
    model_class = type(calls.model)
    return SystemConfig(
        processes=bounds.processes,
        channel=CHANNEL_RULES[calls.channel_rule],
        queued=calls.channel_rule in ("fifo", "fifo-delivery"),
        most_sends=bounds.sends,
        most_sends_each=bounds.per_process,
        width=width,
        head=bounds.processes + 1 if faulty else bounds.processes,  # the packets begin after the fault counts
        duplicates=bounds.duplicates,
        losses=bounds.losses,
        crashes=bounds.crashes,
        restarts=bounds.restarts,
        direct=calls.model.direct and not faulty,
        has_internal=model_class.internal is not Model.internal or "optional" in calls.hooks,
        has_joint=model_class.joint is not Model.joint,
        partial_sends=bounds.cuts_sends,
        places=number_places(bounds.processes, width),
        reports_recoveries=calls.recovers and calls.labels() is not None,
    )


def new_step_batch(count: int) -> StepBatch:
    """Return an empty batch of `count` local steps."""
    return StepBatch(*(np.zeros(count, np.int64) for _ in StepBatch._fields))
