"""The searches of replicas. `strategies` has the three ways to check them: exhaustively, at random, or both.

- Exhaustive search: `updates` is for replicas that broadcast an update at each operation, and `sync` for those with a
  protocol of their own. `growth` tries the bounds from the smallest on, and `findings` keeps the shortest violations.
- Random search (`sampling`): `swarm` draws `plans`, `players` execute them, and `run_monitor` checks them. A failure
  goes to `shrinking` and `call_shrinking`. `known` sets earlier violations aside, `counterexamples` groups the others,
  and `sample_report` lists them.
- For both, `confirmation` repeats each violation in a new process, and `outcome` builds the result.

A *stage* is an exhaustive search with a fixed number of replicas (`processes`) and of operations (`sends`). A plan
lists the steps of a random run. Its *features* are the operations and kinds of fault that it uses. An *operation group*
is a set of operations on one kind of data, such as text; features that belong to no group are *general*.
`problem.grouped` has the operations in groups, and so is empty (false) for a class that declares none. A failure's
`name` is the violated property; its `kind` is that too, or for NoFailure the error without its data.
"""
