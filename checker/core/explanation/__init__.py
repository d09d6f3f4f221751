"""Explanations: what a model's own source did in the run of a trace.

- The record: `run_log` repeats the model's calls (`probed_calls`) with `probes`, which report their `evaluations`.
  `unrecorded_code` notices the functions that run without probes.
- The lines of each step: `line_probe` adds them to a `line_record`, with their `line_notes`, and `listing` stores them.
  `long_calls` and `failing_call` cover what `run_log` cannot repeat, and `step_listing` finds one step of a trace.
  For a reader, `timeline` puts the lines into the order of time, and `folding` leaves out what repeats.
- The like steps of a long run, in a sentence: `like_steps`.
- Why a message is stuck or too early: `reasons` and `reason_text`. `deciding_tests` finds the tests that decided,
  `causes` says why they came out so, and `condition_text` describes both.
- The changes with which the run goes well: `cures`. Like `deciding_tests`, it repeats calls with `switches`.
- How a message left its sender, if it waited there: `release`.
- The line that drops an undelivered message: `dropped_messages`, with a `variable_watch`.
- Why a user's property is false: `false_property`, by the same means. `state_table` compares the processes.
- Where the model fails: `failure_text`.
- The lines that gave these tests their values: `data_flow` records the `assignments` to the `parts` of values,
  `last_writers` those to a state, and `chain` follows them back.
- The step that loses a dependency: `experiments` finds it, and `lost_dependency` describes it.

A model that buffers a message keeps it in a buffer entry: a packet, or a tuple or struct with one message, such as
(sender, stamp, message).
"""
