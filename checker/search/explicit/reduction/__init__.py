"""Partial-order reduction (README.md has the argument). Start at `reduced_search`.

- A receipt is *idle* if it leaves its process unchanged, and transmits at most one packet, its *idle reply*.
- It is a *stable receipt* if the packet has an idle receipt with the same reply in each later local state of that
  process.
- To *absorb* a packet is to take its idle receipt as part of the step before it.
- A packet is *dead* if its receiver has crashed and no restart can follow; it is dropped.
- A loss or duplication is *deferred* if it is taken only where it matters.
- With `partial_sends`, a crash may cut off packets of the step before it. `cut` is their mask, or 0.
"""
