"""Properties of the model in window.py, and of `Polling` below. The names of the false ones begin with `wrongly`."""
from precede.models import Message, Model, Packet, Signal, Step

MOST_HEADS = 1


def one_head_per_sender(packet):
    """A header names at most one message of each sender."""
    return isinstance(packet, Signal) or len({k for k, _ in packet.control}) == len(packet.control)


def heads_are_earlier(packet, past):
    if isinstance(packet, Signal):
        return packet.control >= 1
    return set(packet.control) <= {sent.id for sent in past.sent}


def applied_counts_the_past(state, past):
    return all(count == past.count_from(k) for k, count in state.applied.items())


def applied_grows(before, after):
    return all(after.applied[k] >= before.applied[k] for k in before.applied)


def a_send_leaves_one_head(process, event, after, past):
    return not isinstance(event, Message) or after.heads == {(process, past.count_from(process))}


def acknowledged_is_applied(states):
    return all(t <= states[peer - 1].applied[state.me] for state in states for peer, t in state.acked.items())


def deliveries_are_in_the_past(deliveries, pasts):
    return all({m[:2] for m in own} == pasts[p].delivered_at(p + 1) for p, own in enumerate(deliveries))


def all_agree_in_the_end(final_states):
    return all(state.applied == final_states[0].applied for state in final_states)


def wrongly_one_head(state):
    return len(state.heads) <= MOST_HEADS


def wrongly_no_second_acknowledgement(packet):
    return isinstance(packet, Packet) or packet.control < 2


def wrongly_only_messages_change_a_state(before, event, after):
    return not isinstance(event, Signal) or before == after


def wrongly_in_step(states):
    return all(a.applied[k] - b.applied[k] <= 1 for a in states for b in states for k in a.applied)


def wrongly_one_order(deliveries):
    return all(a == b for a in deliveries for b in deliveries if set(a) == set(b)) and all(
        list(own) == sorted(own, key=lambda m: m.sender) for own in deliveries
    )


def wrongly_nothing_is_required(past):
    return len(past.required()) < 3


def wrongly_one_head_in_the_end(final_states):
    return all(len(state.heads) <= 1 for state in final_states)


class Polling(Model):
    """Once it has delivered a message, a process polls for ever."""

    direct, load = False, "unicast"

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        return Step(state + 1, [Packet(message.sender, d, message, None) for d in message.dests])

    def receive(self, state, packet):
        return Step(state + 10, delivered=[packet.message])

    def internal(self, state):
        return Step(state) if state >= 10 else None


def wrongly_every_step_counts(before, after):
    return after > before


def reads_the_past_of_a_signal(packet, past):
    return past.count_from(packet.sender) >= 0
