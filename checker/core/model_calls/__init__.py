"""The checker's only way to call a model. Every return value is checked against the `contract` of precede.models.

A search stores the result of a call and uses it for all equal states, so a model must behave as a pure function. It
works on copies of its arguments, and its results are copied to *snapshots*, which it cannot reach. It is called in one
of two ways:

- A *full check* repeats the call and compares the results (`repetition`). That detects nondeterminism, a dependence on
  the iteration order of a set (`set_order`), and one on a *variable*: a global, an attribute or another mutable object
  that outlives a call (`hidden_state`).
- A *single call* runs the model once. After the first calls, this is the usual way for a built-in model, and for a
  user's model whose code shows that a repetition would find nothing (`code_analysis`).

For coverage, each labelled statement of the model sets a coverage mark, one byte. Calls are counted by them.
`model_hooks` finds the optional methods, or hooks. An order probe (see `code_analysis`) notes whether a single call
uses an order.
"""

import inspect
import math
import traceback
from collections.abc import Callable, Collection, Hashable, Iterator, Sized
from contextlib import contextmanager
from dataclasses import replace
from itertools import islice
from typing import Any, NamedTuple, TypeVar, cast

from precede.checker.imports.scope import Scope, user_code_lock
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import CallDoesNotReturn, ModelError, Stop, UsageError
from precede.checker.support.job_caches import Jobs
from precede.checker.support.notebook_cells import name_source
from precede.models import Fact, Joint, Message, Model, Packet, Signal, State, Step
from ..bounds import Bounds
from ..external import ExternalProgram
from ..identity import count_changeable, freeze
from ..incarnations import tag_message
from ..loading import LoadedModel
from ..loading.inherited_steps import StepTracer
from ..loading.model_frames import calls_model, list_user_frames
from ..loading.prints import hold_back_prints
from ..loading.user_code import format_exception, raise_if_stop
from ..model_hooks import find_hooks
from ..protocols import MAX_CUT_PACKETS, AtomicDelivery, OptionalStep, atomic, is_crash_notice
from ..result import LabelCount
from ..value_keys import NOT_DECODED
from .code_analysis.key_layouts import KeyLayouts, StoredState
from .code_analysis.order_probes import OTHER_ORDER, seen
from .code_analysis.reachable import NotAnalysable
from .code_analysis.single_calls import PlainReceipt, SingleCaller, VariableChanged, remove_patch
from .contract import SIGNAL_METHOD
from .endless_calls import find_endless_calls
from .full_checks import checks_every_call
from .hidden_state import Call, HiddenStateDetector, find_label_owners
from .repetition import RepeatedCalls
from .set_order import MAX_CACHED, REVERSED
from .snapshots import MAX_ALTERNATIVES, STEP_METHODS, PureModel
from .values import is_plain

Validated = TypeVar("Validated")

FULLY_CHECKED_CALLS = 250
FULL_CHECK_INTERVAL = 1024
"""After the first calls, one in this many is fully checked; all are if the code of a user's model is not analysable."""
CHANGES_VARIABLE = "the model changes a global, an attribute or a cache, or keeps one of its functions in a state"


class _Traits(NamedTuple):
    """What a full check must know about an argument."""

    is_mutable: bool
    may_change: bool
    """Whether a part of it is immutable by declaration only."""
    has_sets: bool


class ModelCalls(RepeatedCalls):
    """Checked calls of one model under given bounds. Counts label coverage, and caches nothing.

    The methods raise ModelError, with one line, when the model breaks its contract or raises.
    """

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        """Raises UsageError when the model, with its readings, forbids the processes or the self-sends of `bounds`."""
        super().__init__()
        if loaded.size not in (None, bounds.processes):
            raise UsageError(f"the model is made for {loaded.size} processes, and not for {bounds.processes}")
        self.loaded = loaded
        self.model: Model = loaded.model
        self.program = loaded.model if isinstance(loaded.model, ExternalProgram) else None
        self.bounds = bounds
        self._name = type(loaded.model).__name__
        self._is_built_in = loaded.built_in
        self._marks = loaded.labels.marks if loaded.labels else bytearray()
        """The array in which the model's labelled statements set their marks. It is cleared before each call."""
        self._no_marks = bytes(len(self._marks))
        self._mark_counts: dict[bytes, int] = {}  # the number of calls for each combination of coverage marks
        self._tracer = StepTracer(loaded.inherited_steps, len(self._marks)) if loaded.inherited_steps else None
        """Supplies further marks, for labelled statements that the model inherits from another file."""
        self._call_count = 0
        is_sampled = not checks_every_call()
        self._checked_until = FULLY_CHECKED_CALLS if loaded.built_in and is_sampled else math.inf
        """Calls up to this number all get a full check; of the later ones, only a sample does."""
        self._awaits_analysis = is_sampled and not loaded.built_in
        """Whether the code of a user's model has yet to be analysed, which happens after the first calls."""
        self._single: SingleCaller | None = None
        """Makes the single calls of a user's model, once the analysis has allowed them."""
        self.repetition_reason: str | None = None
        """If the analysis has not allowed them: why, as a clause."""
        self._traits: dict[int, tuple[_Traits, Any]] = {}
        """(traits, value) by the address of recent arguments. Holding the value keeps its address taken."""
        self.endless_calls = find_endless_calls(loaded.model)
        self.last_error: ModelError | None = None
        """The error for the latest call that has raised or was stopped."""
        if bounds.self_addressed != "forbidden" and not self._allows_self_addressed():
            raise UsageError(_explain_forbidden_self_addressing(loaded, bounds))
        self._pure = PureModel(self.model)  # calls the model on copies of mutable arguments
        if bounds.losses:
            self.model = self._adapt_model_to_losses()
            self._pure = PureModel(self.model)
        self.identity = self._pure.identity
        self._is_plainly_direct = self.model.direct and not self.model.semantic
        self._may_buffer = not self.model.direct and not self.model.semantic
        self._valid_facts = set()  # these three serve `ContractChecker`
        self.hooks = find_hooks(self.model)
        self.recovers = "recover" in self.hooks and bounds.crashes > 0 and bounds.restarts > 0
        self.detects_crashes = "peer_crashed" in self.hooks and bounds.crashes > 0
        self.forwards = self.recovers and not self.model.direct
        """Whether searches track the messages that processes store and that control information carries. A search sets
        this when the model first uses such a message."""
        self.delivers_atomically = self.delivers_stored = False
        """Whether a search has met an atomic delivery, and the delivery of a stored or carried message."""
        if self.detects_crashes and self.model.direct:
            raise self._error("peer_crashed is for a model with packets of its own: set direct = False")

    def _adapt_model_to_losses(self) -> Model:
        """Return the variant of the model that its method `for_losses` gives for the bound on lost packets."""
        model = self._evaluate("for_losses", (self.bounds.losses,))
        if not isinstance(model, type(self.model)):
            raise ModelError(f"{self._name}.for_losses must return an instance of {self._name}")
        return model

    def _allows_self_addressed(self) -> bool:
        try:
            return self.bounds.self_addressed in self.model.own_copy_modes
        except BaseException as error:
            raise_if_stop(error)
            raise self._error_from_exception("self_addressed", error) from error

    def start(self, process: int) -> State:
        """Return the initial state of `process`. Also raises ModelError if a time limit ends the call."""
        try:
            return self._call("start", self._validate_start, process, self.bounds.processes)
        except Stop as stop:
            if isinstance(stop, KeyboardInterrupt):
                raise
            raise CallDoesNotReturn(f"{self.loaded.name}: start does not return") from None

    def build_message(self, sender: int, number: int, dests: frozenset[int], incarnation: int) -> Message:
        """Build the argument of `send`, tagged with the sender's `incarnation` (its life between two restarts).

        The tag tells apart messages whose numbers a restart has reused. It is omitted where it is not needed: an
        external program sees only message ids, and a direct built-in model delivers only the message that it receives.
        """
        message = Message(sender, number, dests)
        if not self.bounds.restarts or self.recovers or self.program or (self._is_built_in and self.model.direct):
            return message
        return tag_message(message, incarnation)

    def send(self, state: State, message: Message) -> tuple[Step, ...]:
        """Return the alternative steps that send `message`; none if sending is not enabled.

        With `--self at-send` the sender's own copy is received in the same step. If it must wait, it stays in transit.
        """
        steps = self._call("send", self._validate_send, state, message)
        if self.bounds.self_addressed != "at-send" or message.sender not in message.dests:
            return steps
        return self._deduplicate_steps(tuple(one for step in steps for one in self._receive_own_copy(step, message)))

    def _receive_own_copy(self, send: Step, message: Message) -> Iterator[Step]:
        """Yield a send joined with each way to receive the sender's own copy; the send alone if there is none."""
        own = next((p for p in send.packets if isinstance(p, Packet) and p.to == message.sender), None)
        if own is None and message not in send.delivered:
            raise UsageError(
                "--self at-send: this model does not transmit the own copy in its send; choose --self network"
            )
        receipts = () if own is None else self.receive(send.state, own)
        if not receipts:  # the send has delivered the message itself, or the copy has to wait
            yield send
            return
        # `index` and `remove` would compare packets, and so run the `==` of the user's control information.
        index = next(index for index, packet in enumerate(send.packets) if packet is own)
        others = (*send.packets[:index], *send.packets[index + 1 :])
        for receipt in receipts:
            delivered = (*send.delivered, *receipt.delivered)
            if type(receipt.delivered) is AtomicDelivery:  # joining them has given a plain tuple
                delivered = atomic(delivered)
            yield Step(receipt.state, (*others, *receipt.packets), delivered, send.depends_on, receipt.name)

    def receive(self, state: State, packet: Packet) -> tuple[Step, ...]:
        """Return the alternative steps that receive `packet`; none if the delivery condition does not hold yet."""
        if self.identity:
            packet = self.identity.copy_arrival(packet)
        return self._call("receive", self._validate_receive, state, packet)

    @calls_model
    def receive_plainly(
        self, layouts: KeyLayouts, calls: list[tuple[bytes, Any]], interrupted: Callable[[], bool]
    ) -> list[PlainReceipt | None]:
        """Return the results for the first of these (key of a state, packet), up to one that needs `receive`.

        That is so if a call is due for a full check, fails, or gives no `PlainReceipt`. Only if `takes_stored_states`.
        """
        receipts: list[PlainReceipt | None] = []
        if self._single is None or self._tracer or self.bounds.restarts:
            return receipts
        with self.loaded.scope or user_code_lock:
            calls = calls[: -(self._call_count + 1) % FULL_CHECK_INTERVAL]
            marks, counts = self._marks, self._mark_counts
            marks[:] = self._no_marks
            try:
                for (_, packet), receipt in zip(calls, self._single.receive_stored(layouts, calls), strict=False):
                    if seen.bits and self._has_used_order():
                        break
                    if interrupted() or (receipt and not self._is_plain_delivery(receipt[1], packet)):
                        break
                    receipts.append(receipt)
                    flags, marks[:] = bytes(marks), self._no_marks
                    counts[flags] = counts.get(flags, 0) + 1
            except BaseException as error:
                raise_if_stop(error)  # Ctrl-C can also come after the last call
                key, packet = calls[len(receipts)]
                self._note_failure("receive", (StoredState(key, NOT_DECODED, layouts), packet), error)
            finally:
                if Jobs.has_ended:
                    remove_patch()
            self._call_count += len(receipts)
        return receipts

    def signal(self, state: State, signal: Signal) -> tuple[Step, ...]:
        """Return the alternative steps that receive a signal (control message); none if it has to wait."""
        if is_crash_notice(signal):
            return self._call_hook("peer_crashed", signal.to, state, signal.sender)
        if self.identity:
            signal = self.identity.copy_arrival(signal)
        return self._call("signal", self._validate_signal, state, signal)

    def internal(self, process: int, state: State) -> tuple[Step, ...]:
        """Return the spontaneous steps that `process` may take: the forced ones, then each `OptionalStep`."""
        steps = self.list_forced_steps(process, state)
        if "optional" in self.hooks:
            steps += tuple(OptionalStep(*step) for step in self._call_hook("optional", process, state))
        return steps

    def list_forced_steps(self, process: int, state: State) -> tuple[Step, ...]:
        """Return the steps of the model's `internal`."""
        if type(self.model).internal is Model.internal:
            return ()
        return self._call("internal", lambda result, _: self._validate_own_steps("internal", result, process), state)

    def _call_hook(self, hook: str, process: int, *arguments: Any) -> tuple[Step, ...]:
        return self._call(hook, lambda result, *_: self._validate_own_steps(hook, result, process), *arguments)

    def recover(self, state: State) -> State:
        """Return the state in which a process restarts if it crashes in `state`. Only for a model that `recovers`."""
        return self._call("recover", self._validate_recover, state)

    def require_few_packets(self, packets: Sized) -> None:
        """Raise UsageError if a crash could cut the packets of one step in too many ways."""
        if self.bounds.cuts_sends and len(packets) > MAX_CUT_PACKETS:
            raise UsageError(
                f"--partial-sends: a step transmits {len(packets)} packets, and every subset can be tried for at most "
                f"{MAX_CUT_PACKETS}; lower --processes or --sends"
            )

    def joint(self, states: tuple[State, ...]) -> tuple[Joint, ...]:
        """Return the steps that all processes may take together."""
        if type(self.model).joint is Model.joint:
            return ()
        return self._call("joint", self._validate_joint, states)

    def facts_of_state(self, state: State) -> frozenset[Fact] | None:
        """Return the facts "d must still get M" that `state` holds; None if the model does not define them."""
        if type(self.model).state_facts is Model.state_facts:
            return None
        return self._call("state_facts", self._validate_facts, state)

    def has_facts(self) -> bool:
        """Return whether the model defines the facts of its states and packets, which Minimality needs."""
        own = type(self.model)
        return own.state_facts is not Model.state_facts and own.packet_facts is not Model.packet_facts

    def facts_of_packet(self, packet: Packet) -> frozenset[Fact] | None:
        """Return the facts that `packet` carries; None if the model does not define them."""
        if type(self.model).packet_facts is Model.packet_facts:
            return None
        return self._call("packet_facts", self._validate_facts, packet)

    def freeze_state(self, state: State) -> Hashable:
        """Return a key that is equal for two states only if the model cannot tell them apart."""
        return self.identity.freeze_state(state) if self.identity else freeze(state)

    @property
    def compares_objects(self) -> bool:
        """Whether the model may apply `is` or `id` to values of which none is a constant."""
        return not all(test.has_constant_operand for test in self._pure.identity_tests)

    @property
    def marks(self) -> dict[bytes, int]:
        """The number of calls so far for each combination of coverage marks."""
        return self._mark_counts

    @property
    def left_marks(self) -> set[int]:
        """The indices of the marks that some call has set so far: they tell which labelled statements have run."""
        return {place for marks in self._mark_counts for place, mark in enumerate(marks) if mark}

    def add_marks(self, marks: dict[bytes, int]) -> None:
        """Add the coverage counts from a worker process."""
        for flags, count in marks.items():
            self._mark_counts[flags] = self._mark_counts.get(flags, 0) + count

    @property
    def repeats_all_calls(self) -> bool:
        """Whether every call currently gets a full check.

        That is so for a user's model until the analysis of its code allows single calls, and for any model on request.
        """
        return self._checked_until == math.inf

    @property
    def is_mutable(self) -> bool:
        """Whether a mutable value has occurred, so that calls get copies. A worker process must be told."""
        return self._pure.is_mutable

    @is_mutable.setter
    def is_mutable(self, value: bool) -> None:
        self._pure.is_mutable = value

    @property
    def takes_stored_states(self) -> bool:
        """Whether a call may get a `StoredState` in place of its state, and gains by that."""
        return self._pure.is_mutable and not self._checked_until and self.identity is None

    @property
    def variables(self) -> Collection[int]:
        """The addresses of the model's globals and other variables, which states share instead of copying them."""
        return self._pure.variables

    def forget_marks(self) -> None:
        """Reset the label coverage counts."""
        self._mark_counts = {}

    @contextmanager
    def marks_apart(self) -> Iterator[None]:
        """Use fresh label counts inside the block, and restore the old ones afterwards."""
        before, self._mark_counts = self._mark_counts, {}
        try:
            yield
        finally:
            self._mark_counts = before

    def labels(self, marks: dict[bytes, int] | None = None) -> tuple[LabelCount, ...] | None:
        """Return the coverage of the labelled statements in all calls, or those in `marks`; None without labels."""
        counts = self._mark_counts if marks is None else marks
        own = None
        if self.loaded.labels is not None and self.loaded.labels.statements:
            own = self.loaded.labels.counts(counts, find_label_owners(self.model))
        if self._tracer is None:
            return own
        redefined = {count.label for count in own or ()}
        inherited = self._tracer.count(counts, is_model_file_labelled=own is not None)
        return (*(own or ()), *(count for count in inherited if count.label not in redefined))

    @calls_model
    def _call(self, method: str, validate: Callable[..., Validated], *arguments: Any) -> Validated:
        """Call the model's `method`, and return its result as validated and normalised by `validate`."""
        if self.program:  # its replies are checked when they are parsed
            return cast(Validated, getattr(self.program, method)(*arguments))
        with user_code_lock:  # models of one module share its coverage marks
            if (scope := self.loaded.scope) is not None and scope is not Scope.current:
                with scope:
                    return self._call(method, validate, *arguments)
            self._call_count = number = self._call_count + 1
            if number <= self._checked_until or not number % FULL_CHECK_INTERVAL:
                return cast(Validated, self._check_in_full(method, validate, arguments))
            # A single call. It runs millions of times, so it is written out here: call, validate, count the marks.
            marks, counts, single = self._marks, self._mark_counts, self._single
            marks[:] = self._no_marks
            inherited = b""
            try:
                if single and self.bounds.restarts and self._hidden_state:
                    self._hidden_state.clear_cached_messages()
                if self._tracer and self._tracer.is_needed(counts):
                    result, inherited = self._tracer.call(single.evaluate if single else self._run, method, arguments)
                elif single:
                    result = single.evaluate(method, arguments)
                elif (result := getattr(self.model, method)(*arguments)) is not None and type(result) is not Step:
                    result = _collect_steps(method, result)
            except BaseException as error:  # the full check explains it
                self._note_failure(method, arguments, error)
                return cast(Validated, self._check_in_full(method, validate, arguments))
            finally:
                if Jobs.has_ended:  # this is work on a result, and no end of a job follows
                    remove_patch()
            validated = validate(result, *arguments)
            flags = bytes(marks)
            all_marks = flags + inherited
            counts[all_marks] = counts.get(all_marks, 0) + 1
            if single and seen.bits and self._has_used_order():
                validated = self._test_observed_orders(single, method, validate, arguments, validated)
                marks[:] = flags  # the repetitions have overwritten them
            return validated

    def _note_failure(self, method: str, arguments: tuple[Any, ...], error: BaseException) -> None:
        """Prepare the repetition of a single call that has raised. Raises the error again if it stops the job."""
        raise_if_stop(error)
        if isinstance(error, VariableChanged):  # the analysis that allowed single calls has assumed otherwise
            self._checked_until, self.repetition_reason = math.inf, CHANGES_VARIABLE
        elif isinstance(error, CallStopped):
            self._record_stop(method, self._load(method, arguments), error)

    def _has_used_order(self) -> bool:
        """Return whether the bits that the probes have set in a single call demand its repetition.

        OTHER_ORDER, the order of anything but a set, matters only once the model is known to fill a dict from a set.
        """
        return seen.bits != OTHER_ORDER or bool(self._fills_dict_from_set)

    def _run(self, method: str, arguments: tuple[Any, ...]) -> Any:
        """Call a method once, and run it to its end if it is a generator. `_call` has this inline, for speed."""
        result = getattr(self.model, method)(*arguments)
        return result if result is None or type(result) is Step else _collect_steps(method, result)

    def _test_observed_orders(
        self, single: SingleCaller, method: str, validate: Callable[..., Any], arguments: tuple[Any, ...], result: Any
    ) -> Any:
        """Repeat a single call that may depend on the order of a set or dict, or on the address of an object.

        The order probes tell which of these tests are needed. Returns the result to use in place of `result`.
        """
        uses_set_order, uses_addresses = single.may_depend_on_sets(), single.may_depend_on_addresses()
        must_test_dicts = bool(self._fills_dict_from_set) and single.may_depend_on_dicts()
        if uses_set_order or uses_addresses or must_test_dicts:
            arguments = self._load(method, arguments)
        if uses_set_order and any(self._find_traits(value).has_sets for value in arguments):
            result = self._test_set_orders(Call(method, validate, arguments, result))
            must_test_dicts = bool(self._fills_dict_from_set)
        elif uses_addresses:
            self._require_same_result(Call(method, validate, arguments, result))
        if must_test_dicts:
            self._require_any_dict_order(Call(method, validate, arguments, result))
        return result

    def _check_in_full(self, method: str, validate: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
        """Call the model again, to detect nondeterminism, changed arguments, hidden state and a use of set order."""
        remove_patch()  # single calls run instrumented code; a full check runs the model's own
        arguments = self._load(method, arguments)
        if self._hidden_state is None and not self._is_built_in:
            self._hidden_state = HiddenStateDetector(self.model, self._start_all, self._is_repeatable)
        # Save what the call must not change.
        traits = [self._find_traits(value) for value in arguments]
        may_change = any(each.may_change for each in traits)
        has_sets = any(each.has_sets for each in traits)
        if any(each.is_mutable for each in traits):
            self._pure.is_mutable = True
        frozen_arguments = [freeze(value, []) for value in arguments] if may_change else None  # []: ignore aliases
        random_states = self._hidden_state.read_generators() if self._hidden_state else []
        self._marks[:] = self._no_marks
        # Make the call itself, and count its coverage marks.
        if self._tracer and self._tracer.is_needed(self._mark_counts):
            result, inherited = self._tracer.call(self._evaluate, method, arguments)
        else:
            result, inherited = self._evaluate(method, arguments), b""  # no coverage marks of inherited steps
        result = validate(result, *arguments)
        marks = bytes(self._marks)
        all_marks = marks + inherited
        self._mark_counts[all_marks] = self._mark_counts.get(all_marks, 0) + 1
        if frozen_arguments is not None and [freeze(value, []) for value in arguments] != frozen_arguments:
            raise self._error(
                f"{method} changes the state or packet that it is given in a part that is declared immutable, such as "
                "a tuple or a frozen dataclass: use a plain class, or return a new value"
            )
        # Repeat it under other conditions. Those calls set marks too, so the first ones are restored at the end.
        call = Call(method, validate, arguments, result)
        if random_states and self._hidden_state and self._hidden_state.read_generators() != random_states:
            self._test_random_call(call)
        if has_sets:
            result = self._test_set_orders(call)
        else:
            self._require_same_result(call)
        if self._fills_dict_from_set:
            self._require_any_dict_order(call)
        if self._hidden_state and (dependent := self._hidden_state.find_dependent_call(call)):
            raise self._nondeterminism_error(dependent)
        if self._call_count >= FULLY_CHECKED_CALLS and self._awaits_analysis:
            self._begin_single_calls()
        self._marks[:] = marks
        return result

    def _load(self, method: str, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        """Return the arguments of a call with a snapshot in place of a `StoredState`."""
        if type(arguments[0]) is not StoredState:
            return arguments
        try:
            return arguments[0].load(), *arguments[1:]
        except Exception as error:  # building an object may run its class's code, as copying it does
            raise self._error_from_exception(method, error) from error

    def _begin_single_calls(self) -> None:
        """Analyse the code of a user's model. Unless that shows repetitions to be needless, keep checking in full."""
        self._awaits_analysis = False
        if not (self._hidden_state and self._hidden_state.is_unchanged()):
            self.repetition_reason = CHANGES_VARIABLE
            return
        try:
            self._single = SingleCaller(self._pure)
        except NotAnalysable as obstacle:
            self.repetition_reason = f"precede cannot analyse the model's use of {obstacle}"
        except RecursionError:
            self.repetition_reason = "the model's code is nested too deeply for precede's analysis"
        else:
            self._checked_until = 0
            self._calls_with_sets = 0  # the first calls that use an order get all orders, however late they come

    def _find_traits(self, value: Any) -> _Traits:
        """Return whether an argument has mutable parts or sets. The answer is cached by the argument's address."""
        if entry := self._traits.get(id(value)):
            return entry[0]
        if len(self._traits) >= MAX_CACHED:
            self._traits.clear()
        has_sets = not self._is_built_in and REVERSED.apply(value) is not value  # it has a set to reverse
        mutable, declared_immutable = (0, 0) if is_plain(value) else count_changeable(value)
        traits = _Traits(is_mutable=mutable > 0, may_change=declared_immutable > 0, has_sets=has_sets)
        self._traits[id(value)] = traits, value
        return traits

    @calls_model
    def _evaluate(self, method: str, arguments: tuple[Any, ...], inspects: bool = True) -> Any:
        """Run the model's method as `PureModel.evaluate` does. A generator is consumed here: it runs user code too."""
        try:
            if self._is_built_in:
                with self.endless_calls.limit(method, arguments):
                    return self._run(method, arguments)
            if self.bounds.restarts and self._hidden_state:
                self._hidden_state.clear_cached_messages()
            with hold_back_prints(method), self.endless_calls.limit(method, arguments):
                return self._pure.evaluate(method, arguments, inspects)
        except BaseException as error:
            raise_if_stop(error)
            if isinstance(error, ModelError):  # from a wrapped model; the message is already complete
                raise
            is_endless = isinstance(error, CallStopped) and self._record_stop(method, arguments, error)
            self.last_error = self._error_from_exception(method, error)
            if is_endless:
                self.endless_calls.error = str(self.last_error)
            raise self.last_error from error

    def _record_stop(self, method: str, arguments: tuple[Any, ...], stopped: CallStopped) -> bool:
        """Record that a call was stopped for taking too long, and give all later calls a full check.

        Returns whether the call has used up the whole --answer-limit, and so counts as endless.
        """
        self._checked_until, self._awaits_analysis = math.inf, False  # only a full check applies the short limit
        return self.endless_calls.record(method, arguments, stopped)

    def _error_from_exception(self, method: str, error: BaseException) -> ModelError:
        if method == "signal" and type(self.model).signal is Model.signal:
            return self._error(f"signal is missing: a model that transmits a Signal needs {SIGNAL_METHOD}")
        if isinstance(error, CallStopped):
            frame, line = list_user_frames(error)[-1]
            return self._error(
                f"{method} does not return: it was stopped after {error.seconds:g} s of processor time "
                f"({name_source(frame.f_code.co_filename)}, line {line})"
            )
        # `extract_tb` would read the source of each frame, and an endless recursion has a thousand.
        places = [(frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error.__traceback__)]
        files = self._source_files()
        own_places = [(file, line) for file, line in places if file in files]
        # The innermost frame may be in a library, and the user needs the line of the model that called it.
        file, line = (own_places or places)[-1]
        return self._error(f"{method} raised {format_exception(error)} ({name_source(file)}, line {line})")

    def _source_files(self) -> set[str]:
        classes = [cls for cls in type(self.model).__mro__ if cls not in Model.__mro__]
        members = [member for cls in classes for member in vars(cls).values()]
        return {member.__code__.co_filename for member in members if inspect.isfunction(member)}


def _collect_steps(method: str, result: Any) -> Any:
    """Return the alternatives of a built-in model as a tuple."""
    # A generator may be endless. One more than the limit is enough for the validation to refuse it.
    return tuple(islice(result, MAX_ALTERNATIVES + 1)) if method in STEP_METHODS else result


def _explain_forbidden_self_addressing(loaded: LoadedModel, bounds: Bounds) -> str:
    """Say which reading (interpretation of the paper) forbids self-addressed messages, and what to choose instead."""
    model, option = loaded.model, f"--self {bounds.self_addressed}"
    for reading_id, (field, reading) in model.readings().items():
        others = ((letter, replace(model, **{field.name: letter})) for letter in reading.variants)
        allowing = [letter for letter, other in others if bounds.self_addressed in other.own_copy_modes]
        if allowing:
            choice = " or ".join(f"--reading {reading_id}{letter}" for letter in allowing)
            what = "this way of taking own copies" if model.self_addressed else "self-addressed messages"
            forbidding = f"{reading_id}{loaded.readings[reading_id]} forbids {what}"
            return f"{option}: {forbidding}; add {choice}, or leave --self forbidden"
    if model.own_copy_modes:
        return f"{option}: {loaded.name} takes own copies only with --self {model.own_copy_modes[0]}"
    return f"{option}: {loaded.name} forbids self-addressed messages; leave --self forbidden"
