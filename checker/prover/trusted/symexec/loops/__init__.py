"""The ways to translate a loop whose number of iterations is unknown. Each is exact or covers more runs, or refuses.

The evaluator itself has one: `for_loops` executes one arbitrary iteration, and derives the effect of all from it if
their order is irrelevant. The others are *loop strategies*, objects that an evaluator is given as an `Extension`:

- `queue_scans`: a `for` loop over a queue, in which an iteration depends on earlier ones through a flag.
- `appending_loops`: a `for` loop that reads the list to which it appends.
- `paths`, `buffer_iteration`: with these, `buffer_loops` makes each iteration of a `while` loop a step of its own.
- `recursion`: likewise for each call of a recursive function.
"""
