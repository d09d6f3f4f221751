"""The ways in which the prover translates a loop with an unknown number of iterations into SMT formulas.

Such a loop cannot be unrolled. Each way is exact, or allows more runs than Python does, or refuses the loop, so a proof
about the formulas holds of the code.

The evaluator, which executes the code symbolically, has one way built in: `for_loops` executes one arbitrary iteration,
and derives the effect of all from it if their order is irrelevant. The others are *loop strategies*, objects that
intercept some operations of an evaluator (see `Extension`). A *queue* is a stored list whose order is known.

- `queue_scans`: a `for` loop over a queue, in which an iteration depends on earlier ones through a Boolean flag.
- `appending_loops`: a `for` loop that reads the list to which it appends.
- `buffer_loops`, with `paths` and `buffer_iteration`: each iteration of a `while` loop becomes a step of its own in the
  transition system.
- `recursion`: likewise for each call of a recursive function.
"""
