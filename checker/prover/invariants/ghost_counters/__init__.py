"""Guesses invariants for token and permit algorithms. Start reading at `strategy`.

`sampling` runs the model while it counts packets and messages, `slot_templates` lists what a variable may count, and
`templates` keeps the guesses that fit the samples.
"""
