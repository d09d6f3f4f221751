"""The error for model code that symbolic execution cannot translate."""

from __future__ import annotations

from precede.checker.support.errors import SpecificationError


class Unsupported(SpecificationError):
    """The model uses an unsupported construct: `what` it is, what to write `instead`, and its source `location`."""

    def __init__(self, what: str, instead: str = "proofs/README.md lists what is understood") -> None:
        super().__init__(what)
        self.what, self.instead = what, instead
        self.place: tuple[str, int] | None = None

    def at(self, place: tuple[str, int]) -> Unsupported:
        """Set the file and the line, unless they are already set, and return this error."""
        self.place = self.place or place
        return self

    def __str__(self) -> str:
        where = "{}, line {}: ".format(*self.place) if self.place else ""
        return f"outside the subset: {where}{self.what}; {self.instead}"
