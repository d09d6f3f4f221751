"""Symbolic execution: translates a model's Python code into SMT formulas, for an unknown number of processes.

The prover runs the methods of a model, such as `send` and `receive`, on unknown values, and so obtains the transition
relation for its proof:

    clock[me - 1] += 1      becomes      state.clock(p) := state.clock(p) + 1 if p == me else state.clock(p)

A mistake here can give a false proof. So code is *refused*, by raising `Unsupported`, unless the formulas cover all
that Python does. Where Python might raise an error, as for a missing key, `evaluator.require` records a *proof
obligation*: a formula that the proof must establish too. checker/prover/README.md explains the method.

The *evaluator* follows all paths through the code at once. The *path condition*, `evaluator.path`, is the formula under
which the current code runs; `evaluator.assuming` adds to it. `evaluator.loop_depth` counts the enclosing loops of
unknown length.

- `translation`: the entry points, `translate_direct` and `translate_protocol`.
- `evaluator`: the interface between the parts below. `interpreter` says which function does each operation.
- `state`, `context`: the state of one call, and the facts about one model. `checkpoints` undoes a trial execution.
- `syntax`: expressions and statements. `loops`: the ways to translate a loop; some are an `Extension` of the evaluator.
- `paths`: execution without merging, for the delivery rule of a model with a buffer.
- `dispatch`, `operations`: operators and methods, by the kind of value. `library`: built-in and library functions.
- `values`: symbolic values. `encoding`: stored values as SMT functions.
- `introspection`: reads the model's functions and classes. `rewriting`: simplifies their syntax trees.
- `magnitudes`: bounds on the size of numbers.
- `errors`, `rewrite_advice`, `obstacles`: what the user is told of unsupported code.

Throughout the prover, `smt` is the module `smt.terms` (formulas), and `sym` is the package `values`. Shared terms are
defined in the `__init__.py` of `values` (branch, vector, queue, struct, site, heap variable), `encoding` (shape, axis,
cell), `loops` (summary, carried, part) and `translation` (ME, SENDER, NUMBER, handler, move).
"""
