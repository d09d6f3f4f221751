"""The built-in and library functions that a model may call and still be proved.

The real functions cannot run on unknown values. Each has a *library handler* instead, which gets the evaluator and the
symbolic arguments, and whose signature says which calls are understood. For `any(V[p] > 0 for p in S)`, the handler of
`any` returns `exists p: S(p) and V(p) > 0`.

`library_calls` chooses the handler for a call, and is the place to add one.
"""
