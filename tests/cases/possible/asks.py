from precede.models import Signal
def waits(state):
    """A packet waits."""
    return bool(state["held"])
def three(state):
    return len(state["held"]) >= 3
def extra(packet):
    return isinstance(packet, Signal)
