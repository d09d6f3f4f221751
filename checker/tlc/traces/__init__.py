"""A counterexample of TLC, and the processes and messages in it.

TLA+ knows only variables. To draw a run as processes that exchange messages, these modules guess which are which.

- The run: `tla_trace` holds it, `changes` compares its states, and `trace_text` prints it.
- Its diagram: `messages` is the entry. `message_containers` finds the sets and sequences, `message_channels` chooses
  those with messages, and `message_transit` follows each message. `message_addresses`, `message_labels`, `step_actors`
  and `action_names` help them.

A *container* is a set, bag or sequence in the state, such as `msgs`, or one for each index, such as `inbox[p]`. A
*channel* is a container that holds messages. `step_actors` finds the actor of each step. The user's *hints*
(--messages, --sender, --receiver) override the guesses. A wrong guess affects only the diagram, never the
verdict. A container `is_named` if its name is that of a channel, and `is_store` if it is that of a log. `trace.details`
says which messages each step needs (see `specs.step_probes`).
"""
