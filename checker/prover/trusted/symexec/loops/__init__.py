"""The ways in which the prover translates a loop with an unknown number of iterations into SMT formulas.

Such a loop cannot be unrolled. Each way is exact, or allows more runs than Python does, or refuses the loop, so a proof
about the formulas holds of the code.

The evaluator has one way built in (`for_loops`): it executes one arbitrary iteration, and derives the effect of all
from it, their *summary*, if their order is irrelevant. The others are *loop strategies*, each an `Extension` of the
evaluator:

- `queue_scans`: a `for` loop over a queue, in which an iteration depends on earlier ones through a Boolean flag.
- `appending_loops`: a `for` loop that reads the list to which it appends.
- `buffer_loops`, with `paths`, `buffer_iteration`, `inner_loops` and `nested_loops`: each iteration of a `while` loop
  becomes a step of its own in the transition system.
- `recursion`: likewise for each call of a recursive function.

A variable is *carried* if an iteration may read what an earlier one has left in it. Heap variables count as variables
here. A loop may change `s.clock` and leave `s.me` alone, so it works on *variable parts*, the innermost fields of a
variable's structs and tuples. A `PartPath` names one: ("s", 1) is `s[1]`.

`Sharing` records which objects in some values may be aliases of each other, or of older objects (their ancestors; see
`values.sites`). Each change of an object is logged as a `Write`, whose `how` is a method's name, or LOST (it became
unreadable, as an alias was changed), or RENEWED (a loop's translation has given it a new value).

What a body changes shows only when it runs. So most ways execute it on trial, and then go back to a `Checkpoint`.
"""
