"""The error for code that cannot be lifted."""

from __future__ import annotations

from ...errors import SpecificationError


class Outside(SpecificationError):
    """The model uses something that cannot be lifted: `what` it is, what to write `instead`, and where it stands."""

    def __init__(self, what: str, instead: str = "proofs/README.md lists what is understood") -> None:
        super().__init__(what)
        self.what, self.instead = what, instead
        self.place: tuple[str, int] | None = None

    def at(self, place: tuple[str, int]) -> Outside:
        """This error with a file and a line, unless it has them already."""
        self.place = self.place or place
        return self

    def __str__(self) -> str:
        where = "{}, line {}: ".format(*self.place) if self.place else ""
        return f"outside the subset: {where}{self.what}; {self.instead}"
