"""Audit recorded message logs: was causal order violated, where, and what would each algorithm have cost?

- Input: `sources` and `readers` parse logs into a table of events (`tables`); `read_stats` counts what they read.
- Messages: `message_ids`, or `clock_inference` for logs without ids, builds an `execution` (one recorded run).
- Verdict: `execution_analysis` uses `message_pairs`, `early_deliveries`, `crowns` and `causal_chains`.
- Keys, replicas and attempts: `handler_order` uses `consumers`, `retries`, `ordered_pairs` and `streaks`.
- Spans that leave open when a handler ran: `span_readings`. A consumer's log without sends: `sequences`.
- Whether enough was compared to say "holds": `evidence`.
- Algorithms: `conformance` replays the log through a model; `costs` computes each algorithm's overhead.
- Output: `execution_audit`, `documents`, `findings`, `report`, `diagrams`, `shiviz_export` and `store`.
- Entry points: `runner` and `on_spark` (whole logs), `stream` with `monitor` or `window` (growing logs),
  `log_generator` (tests).
"""
