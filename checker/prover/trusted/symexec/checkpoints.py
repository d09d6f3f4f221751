"""A point of symbolic execution to go back to, after a loop or a `try` has executed its body on trial."""

from collections.abc import Callable, Iterable

from ..smt.terms import Term
from .evaluator import Evaluator
from .values.heap import Write


class Checkpoint:
    """The variables of an evaluator, and the lengths of its logs, at the moment of creation."""

    def __init__(self, evaluator: Evaluator) -> None:
        self._evaluator = evaluator
        self.variables = dict(evaluator.scope.variables)
        """The variables, heap variables included."""
        self.first_obligation = len(evaluator.obligations)
        """The index of the first obligation that is recorded later."""
        self.first_write = len(evaluator.heap.writes)
        """The index of the first change of an object that is logged later."""
        self.first_site = evaluator.heap.next_serial
        """The serial number of the first object that is created later."""

    def later_writes(self) -> list[Write]:
        """Return the changes of objects since the checkpoint."""
        return self._evaluator.heap.writes[self.first_write :]

    def writes_to_older_objects(self) -> list[Write]:
        """Return the changes since the checkpoint of the objects that existed at it."""
        return self._evaluator.heap.written_since(self.first_write, self.first_site)

    def replace_writes(self, writes: Iterable[Write]) -> None:
        """Log these changes in place of those since the checkpoint."""
        self._evaluator.heap.writes[self.first_write :] = writes

    def restore_variables(self) -> None:
        """Give all variables their values at the checkpoint."""
        self._evaluator.scope.variables = dict(self.variables)

    def drop_obligations(self) -> None:
        """Forget the obligations since the checkpoint."""
        del self._evaluator.obligations[self.first_obligation :]

    def restate_obligations(self, restate: Callable[[Term], Term]) -> None:
        """Apply a function to the formula of each obligation since the checkpoint."""
        obligations, since = self._evaluator.obligations, slice(self.first_obligation, None)
        obligations[since] = [one._replace(formula=restate(one.formula)) for one in obligations[since]]

    def undo(self) -> None:
        """Undo all code since the checkpoint: its assignments, its obligations and its changes of objects."""
        self.restore_variables()
        self.drop_obligations()
        self.replace_writes(())
