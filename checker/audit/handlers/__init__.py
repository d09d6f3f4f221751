"""Check the order of handlers: per process, or per key across replicas.

`handler_order` prepares the data, `checks` runs `process_order` or `key_order` on it, and `findings` describes the
results. `consumers` decides which processes are replicas. `ordered_pairs` finds causal predecessors, `concurrency`
removes the false order between concurrent requests, and `unordered_pairs` counts what could not be compared.

An *attempt* is one delivery event, with the time at which its handler ended if the log has it. A message may be
retried, and only one of its attempts counts. An *ordering group* is a set of deliveries that must be in causal order
among themselves: those of one process, or of one consumer and key. An *unordered batch* is a set of messages that are
sent or handled at once. A *remote call* carries causality but need not be in order. A delivery is early if it overtakes
a causal predecessor. A *race* is two overlapping handlers of one key. A pair is *undecided* if the *skew* between the
replicas' clocks hides its order. `scope.any("question", x)` and its like give x in one process, and on Spark combine
the x of all partitions. `execution.known` marks the sends with named destinations.
"""
