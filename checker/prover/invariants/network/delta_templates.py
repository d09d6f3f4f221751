"""Guesses invariants for a model that transmits only differences from its previous message on a channel.

For example, a sender may transmit only the items of its vector V that have changed since its last copy to d, and the
receiver rebuilds V from them. The differences say little by themselves. So `extend_problem` wraps the model in a
`DecodingModel`, which stores more for the sake of the proof. Its values have these paths:

    state.state          the model's own state (OWN); a receiver rebuilds V in its field number `model.index`
    state.rebuilt_by[d]  the vector that d will have rebuilt from this process's last copy to it (REBUILT)
    control.sent         on a copy, the differences that the model transmits (SENT)
    control.rebuilt      on a copy, the vector that its receiver will rebuild

`find_candidates` then guesses: "rebuilt_by[d] agrees with V, except in the items that the next copy to d would carry".
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import permutations, product

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.proofs.framework.solver import defer_signals
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, holds_in_all
from ...trusted.smt.terms import BOOL, DEST, INT, PROCESS, Term
from ...trusted.symexec import values as sym
from ...trusted.symexec.encoding.shapes import arbitrary_value, has_groups
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.delta_encoding import DecodingModel, add_decoded_values
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, ME, NUMBER, STATE, TO
from ...trusted.symexec.translation.protocol import translate_protocol
from ...trusted.theories.base.axioms import STATE_PAST
from ...trusted.theories.components import Component, find_components
from ...trusted.theories.theory import Conjunct
from ..base.sampling import Samples
from .sampling import sample_protocol

OWN, REBUILT, SENT = f"{STATE}.state", f"{STATE}.rebuilt_by", f"{CONTROL}.sent"
"""The paths of the model's own state, of the values that its receivers decode, and of the transmitted differences."""
NOTE = "control.rebuilt is what the receiver makes of control.sent; rebuilt_by[d] is that value of the last packet to d"


def extend_problem(
    problem: Problem, encoding: SymbolicAlgorithm | SymbolicProtocol, on_progress: Callable[[str], None]
) -> tuple[Problem, SymbolicProtocol, Samples] | None:
    """Return the problem, encoding and samples for the model whose copies also carry the decoded values.

    Return None if the model decodes nothing.
    """
    loaded, bounds, channel = problem.calls.loaded, problem.bounds, problem.calls.channel_rule
    # Decoding needs each packet once and in order. With `second_copies`, a message may come in several packets.
    if not channel.startswith("fifo") or (isinstance(encoding, SymbolicProtocol) and encoding.traffic.second_copies):
        return None
    with suppress(Unsupported):
        with defer_signals():  # Ctrl-C must not strike in the middle of a call of Z3
            if isinstance(original := encoding, SymbolicAlgorithm):
                original = translate_protocol(loaded.model, bounds.dests, size=problem.size)
            extended = None if original.loops else add_decoded_values(loaded.model, original, bounds.dests, channel)
        if extended and not has_groups(original.state, original.control):  # no set of processes is used as a key
            model, protocol = extended
            loaded = replace(loaded, model=model, labels=None, built_in=False)
            samples = sample_protocol(loaded, protocol, bounds, on_progress)
            return replace(problem, calls=ModelCalls(loaded, bounds)), protocol, samples
    return None


def find_candidates(
    model: DecodingModel, protocol: SymbolicProtocol, interpretations: Sequence[Interpretation]
) -> tuple[list[Conjunct], list[str]]:
    """Return the candidates that hold in the sampled states, and the paths for which no more need be guessed.

    A sender finds the differences in one of two ways. It may keep what it last sent to each destination: then that
    field equals the rebuilt values, and this one equation is enough. Otherwise `_generate_candidates` guesses.
    """
    own, rebuilt = protocol.state.parts
    decoded_field, _ = own.with_paths(OWN)[model.index]
    skipped = [REBUILT, decoded_field]
    for path, shape in own.with_paths(OWN):
        if shape == rebuilt:  # it has the type of `rebuilt_by`, so it may be what was last sent to each destination
            name = path.removeprefix(f"{OWN}.")
            printed_name = f"state[{name}]" if name.isdigit() else name
            formula = sym.equal(arbitrary_value(shape, path), arbitrary_value(shape, REBUILT))
            if holds_in_all(formula, interpretations):
                skipped += [path] if _receive_needs_differences(protocol) else [path, SENT]
                return [Conjunct(STATE, formula, f"{printed_name}[d] is rebuilt_by[d]")], skipped
    return [c for c in _generate_candidates(protocol) if holds_in_all(c.formula, interpretations)], skipped


def _receive_needs_differences(protocol: SymbolicProtocol) -> bool:
    """Return whether the proof that `receive` cannot fail reads the transmitted differences."""
    obligations = protocol.handler("receive").obligations
    return any(symbol.name.startswith(SENT) for obligation in obligations for symbol in obligation.formula.symbols)


def _generate_candidates(protocol: SymbolicProtocol) -> Iterator[Conjunct]:
    """Yield guesses about the integers that the model itself stores."""
    components = find_components(protocol.state, STATE, STATE)
    numbers = [component for component in components if component.symbol.sort == INT and component.present is smt.TRUE]
    own = [component for component in numbers if component.symbol.name.startswith(OWN)]
    in_rebuilt_by = [component for component in numbers if component not in own]
    for component, rebuilt in product(own, in_rebuilt_by):
        if rebuilt.symbol.takes[1:] == component.symbol.takes:  # the same indices, after that of the receiver
            yield from _guess_agreement(protocol, component, rebuilt)
    # "last_sent[d] is at most V[this process]". A sender may find the differences by comparing such times.
    for component, upper_bound in permutations(own, 2):
        if upper_bound.symbol.takes in ((), (PROCESS,)):
            at = [ME] * len(upper_bound.symbol.takes)
            text = f"{component.text} is at most {upper_bound.describe(['this process'] * len(at))}"
            formula = smt.forall(component.symbol.axes, smt.le(component.value, upper_bound.symbol(*at)))
            yield Conjunct(STATE, formula, text)


def _guess_agreement(protocol: SymbolicProtocol, component: Component, rebuilt: Component) -> Iterator[Conjunct]:
    """Yield "rebuilt_by[e][k] is V[k], unless the next copy to e would carry that item", for the component V."""
    axes = component.symbol.axes
    is_current = smt.eq(component.value, rebuilt.symbol(TO, *axes))
    rebuilt_text = rebuilt.describe(["e", *component.letters])
    text = f"{rebuilt_text} is {component.text}, unless the next packet to e would carry that item"
    for is_carried in _would_transmit(protocol, axes):
        yield Conjunct(STATE, smt.forall([TO, *axes], smt.or_(smt.eq(TO, ME), is_carried, is_current)), text)


def _would_transmit(protocol: SymbolicProtocol, axes: tuple[Term, ...]) -> Iterator[Term]:
    """Yield formulas that may mean "a message sent now, to TO alone, would carry the item with the indices `axes`".

    If `send` transmits {(k, V[k]) for k in processes if changed[k] > last_sent[to]}, the formula for the axes (k,) is
    "changed[k] > last_sent[TO]". It is the test for membership in that set, without the rest of the entry.
    """
    *_, destination = DEST.axes
    only_to_receiver = {DEST: smt.eq(destination, TO)}
    next_number = smt.plus(STATE_PAST.known(ME), 1)
    for copy in (packet for move in protocol.handler("send").moves for packet in move.transmissions):
        for cell in copy.cells:
            is_membership = cell.symbol.name.startswith(SENT) and cell.symbol.sort == BOOL  # "it has this entry"
            if is_membership and cell.symbol.axes[: len(axes)] == axes and copy.to.op == "var":
                rest_of_entry = cell.symbol.axes[len(axes) :]
                carries = smt.substitute(smt.exists(rest_of_entry, cell.value), {copy.to: TO, NUMBER: next_number})
                if carries.free.keys() <= {ME, TO, *axes}:  # a conjunct about the state binds no other variable
                    yield smt.expand(carries, only_to_receiver)
