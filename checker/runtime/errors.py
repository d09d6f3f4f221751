"""The errors of the runtime, and its logger. Each text is one line: what is wrong, and if possible what to do."""

import logging

from precede.models.errors import PrecedeError

log = logging.getLogger("precede.runtime")


class NodeError(PrecedeError):
    """Base of all errors of the runtime. The exit codes are those of the commands for the same kind of error."""

    exit_code = 153


class SetupError(NodeError, ValueError):
    """An argument is wrong, or the runtime cannot provide what the algorithm assumes. Nothing has changed."""

    exit_code = 2


class AlgorithmError(NodeError):
    """The model raised an exception, or returned something that a model may not. The call has changed nothing."""

    exit_code = 75


class FrameError(NodeError):
    """Bytes from a peer are no valid frame. The node can go on; the transport should drop their connection."""


class PeerRefused(FrameError):
    """A peer has another algorithm, group, version, list of members or secret, is removed, or has lost its state."""


class StateLost(NodeError):
    """The peers remember more of this node than it does itself, so it must not go on."""


class Removed(StateLost):
    """The other members have removed or replaced this node, so it must not go on."""


class OrderLost(StateLost):
    """This node might deliver the last messages of an epoch in another order than a peer, so it must not go on.

    The argument says why, as a clause.
    """

    def __str__(self) -> str:
        return (
            f"the total order of the last messages of the epoch is not known, since {super().__str__()}: let the other "
            "members replace this node with change_members"
        )


class ChangeConflict(NodeError):
    """The members ask for different changes, or another change has been made. The node can go on."""


class Deadlock(NodeError):
    """A reply waits for a member that in turn waits for this node to read. Nothing has been sent."""


class UnhandledDelivery(NodeError):
    """The application goes on although the transaction of a delivery has failed. The call has changed nothing."""


class MessagesLost(NodeError):
    """A node without a file has closed, and messages that only it had, or that it had not read, are lost."""


class StorageError(NodeError):
    """The stored state or the log cannot be read or written."""


class NodeClosed(NodeError):
    """The node is not running."""


OLD_RELEASE_REMEDY = "stop all members, upgrade them, and start them again"
OLD_RELEASE = f"runs a release before precede 0.15: {OLD_RELEASE_REMEDY}"
REVISED_CHANGE_REMEDY = (
    "If the change that adds this node was revised, start it with the revised list and a new file (path=). No peer has "
    "got the messages that it has sent so far, so send them again"
)
