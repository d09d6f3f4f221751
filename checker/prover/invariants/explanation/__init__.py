"""Explains a finished proof attempt. Nothing here changes a verdict. `driver.explain_outcome` is the entry point.

For a proof, on request: `reduction` removes the conjuncts that are not needed, and `listing` prints the others.

For a refusal or an open result: `hold_back` shows how to do without a buffer that is among the obstacles.

For an open result, `failure_analysis` and `remedies` build a `diagnosis`. They find a counterexample to induction
(`small_states`), put it into words (`state_report`), look for the missing invariant (`hint_synthesis`), and locate code
(`source_lines`).
"""
