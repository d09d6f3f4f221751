"""Hand-written proofs of the theorems of the papers, one package for each family of algorithms.

An action is a guard and the new value of each relation, in terms of the old state `s`. `S` is an arbitrary state, and
`HYPOTHESES` are the axioms and the inductive invariant in it. `steps(label, x, y)` is x, or y if a mutation test has
left that step out; `LABELS` lists the steps. `framework.counting` says what a ghost is. Z3 proves each
`Condition(name, hypotheses, goal)`. In `THEOREMS`, `steps` are the labels that a proof needs, but for a refutation the
length of its run. `Theorem` explains the other fields, and `catalog.NOT_MECHANISED` the arguments `on_paper`.
CO is causal order. Ids such as KS-6c name readings (see models/papers/).

In formulas, a, d, e, i, j, p and q are processes, and m, n, x, M, M1 and M2 are messages:

- dest(m, d): m goes to d.
- hb(m, x): the send of m happened before that of x. before(m, n): the same process sends m and later n.
- number(m): the position of m among its sender's messages. index(m, d): its position among those to d.
- past(p, m): p causally knows that m was sent. delivered(p, m, d): p causally knows that d has delivered m.
- covered(p, m, d): p knows of a send to d that follows m.
- required(p, m, d): p knows of m, which goes to d, but neither of its delivery there nor of a later send to d.
- newest(p, q): the newest message of q that p knows.
- delivered_before(x, m, d), and likewise the last three: the same for the sender of x, just before it sent x.
- latest_before(x, m, d): a latest message to d in the past of x that is m or follows m.
- may_send(i, M): M is the next message of i, and has its causal past. takes(i, M): M gets the next number.
- is_due(pasts, j, M): j has not delivered M, but has delivered all causal predecessors of M that go to j.
"""
