"""A right model whose header has no meaning that the prover knows. The class that it extends is proved."""

from precede.models import Packet, Step
from precede.models.one_page import sa


class NoRow(sa.SA):
    """Leaves the receiver's row out of the header."""

    def send(self, state, message):
        (j,) = message.dests
        packet = Packet(state.i, j, message, control={(x, y): 0 if x == j else state.M[x, y] for x, y in state.M})
        sa.replace_column(state.M, state.i, j)
        extra_messages = self.clear_entries(state)
        return Step(state, [packet, *extra_messages])
