# precede check jang.py:Jang --sends 3
"""Jang, Park, Cho and Yoon, "An efficient causal order algorithm for message delivery in distributed system",
IEEE FTDCS 1997, Section 4.2.

A message carries the earlier messages for which its destination must wait (DC), and apart from them those for which
others may have to wait (CI). A dependency is deleted once it is delivered, or replaced by a later message.
"""

from dataclasses import dataclass

from precede.models import Fact, Message, Model, Packet, Step

ControlInformation = dict[tuple[int, int], frozenset[int]]
"""`CI[k, t]` is the paper's m_k^tau.D, with t for tau: these processes must still get message t of process k."""


@dataclass
class Process:
    """The data structures of process p_i (Section 4.1)."""

    i: int
    tau: int  # counts the messages sent here
    CI: ControlInformation
    DLV: dict[int, int]  # DLV[j] is the timestamp of the latest message from j that was delivered here


class Jang(Model):
    """Channels need not be FIFO."""

    def start(self, me: int, processes: int) -> Process:
        """CI is empty, and nothing is delivered."""
        return Process(i=me, tau=0, CI={}, DLV={j: 0 for j in range(1, processes + 1)})

    def send(self, state: Process, message: Message) -> Step:
        """Procedure SEND: p_i multicasts m to the processes in D."""
        i, CI, D = state.i, state.CI, message.dests

        state.tau += 1  # S1
        DC: dict[int, set[tuple[int, int]]] = {j: set() for j in D}

        for j in D:  # S2
            for k, t in CI:
                if j in CI[k, t]:
                    DC[j].add((k, t))
                    CI[k, t] = CI[k, t] - {j}  # at j, m now replaces that message (Section 4.1)

        delete_empty_tuples(CI)  # S3

        packets = [Packet(i, j, message, control=(state.tau, dict(CI), DC[j])) for j in D]  # S4

        CI[i, state.tau] = D  # S5
        return Step(state, packets)

    def receive(self, state: Process, packet: Packet) -> Step | None:
        """Procedure RECEIVE: p_i receives m from p_j, with tau_m, D, CI_m and DC_m."""
        i, CI, DLV = state.i, state.CI, state.DLV  # Differs: R1 and R3 misprint DLV as DVL.
        j, m, D = packet.sender, packet.message, packet.message.dests
        tau_m, CI_m, DC_m = packet.control

        if not all(t <= DLV[k] for k, t in DC_m):  # R1
            return None  # wait: the packet is offered again later

        delivered = [m]  # R2

        DLV[j] = tau_m  # R3

        CI_m = CI_m | {(j, tau_m): D - {i}}  # R4

        # Differs: the paper deletes inside the loop, in no stated order. Here all tests come before the deletions.
        marked_in_CI, marked_in_CI_m = set(), set()
        for k, t in CI:  # R5
            for v in timestamps(CI_m, k):
                if (k, t) not in CI_m and t < v:
                    marked_in_CI.add((k, t))
                if (k, v) not in CI and t > v:
                    marked_in_CI_m.add((k, v))
        for k, t in marked_in_CI:
            del CI[k, t]
        for k, v in marked_in_CI_m:
            del CI_m[k, v]

        for k, t in CI:  # R6
            if (k, t) in CI_m:
                CI[k, t] = CI[k, t] & CI_m[k, t]
                del CI_m[k, t]

        CI.update(CI_m)  # R7

        merged = dict(CI)
        for k, t in merged:  # R8
            replaced = {d for v in timestamps(merged, k) if t < v for d in merged[k, v]}
            CI[k, t] = merged[k, t] - replaced

        delete_empty_tuples(CI)  # R9
        return Step(state, delivered=delivered)

    def state_facts(self, state: Process) -> frozenset[Fact]:
        """For `--property Minimality` (Section 4.3): CI must hold all that is required, and nothing redundant."""
        return facts(state.CI)

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """And so must CI_m and DC_m together."""
        _, CI_m, DC_m = packet.control
        return facts(CI_m) | frozenset(((k, t), packet.to) for k, t in DC_m)


def delete_empty_tuples(CI: ControlInformation) -> None:
    """The loop of S3 and of R9: delete each tuple without destinations, unless it is the latest of its sender."""
    marked = {(k, t) for k, t in CI if not CI[k, t] and any(t < v for v in timestamps(CI, k))}
    for k, t in marked:
        del CI[k, t]


def timestamps(CI: ControlInformation, k: int) -> list[int]:
    """The timestamps of the messages of process k in CI."""
    return [t for sender, t in CI if sender == k]


def facts(CI: ControlInformation) -> frozenset[Fact]:
    """The facts "d must still get message t of process k" that CI holds."""
    return frozenset(((k, t), d) for k, t in CI for d in CI[k, t])
