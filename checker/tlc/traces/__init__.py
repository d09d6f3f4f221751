"""A counterexample of TLC, and the processes and messages in it.

- The run: `tla_trace`, `changes`, `trace_text`.
- Its diagram: `messages` leads from `message_containers` through `message_channels` to `message_transit`, with
  `message_addresses`, `message_labels`, `step_actors` and `action_names`.
"""
