"""Check the order of *handlers*, the code that works on a delivered message: per process, or per key across replicas.

`handler_order` is the check, and `findings` describes its results. `consumers` decides which processes are replicas.
`ordered_pairs` finds causal predecessors, `concurrency` removes the false order between concurrent requests, and
`unordered_pairs` counts what could not be compared.
"""
