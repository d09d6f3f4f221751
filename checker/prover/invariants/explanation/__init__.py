"""Explains a finished proof attempt. Nothing here changes a verdict. `driver.explain_outcome` is the entry point.

For a proof, on request: `reduction` removes the conjuncts that are not needed, and `listing` prints the others.

For an open result, `remedies` builds a `diagnosis`. It finds a counterexample to induction (`small_states`), puts it
into words (`state_report`), looks for the missing invariant (`hint_synthesis`), and locates code (`source_lines`).
"""
