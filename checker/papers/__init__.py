"""The registry of verdicts on the papers, which `precede claims` recomputes on demand from its evidence.

A *registry row* is a claim of a paper, such as C-KS-T4, or a reading, such as KS-2a: interpretation a of the
ambiguous passage, or *question*, KS-2. Its *evidence* is a list of precede commands with their expected outcomes, and a
task is one execution of such a command. `rows` and `loader` hold the data (registry/*.toml); the modules
`*tasks` execute the evidence; `session` schedules it; `rules` derives the verdicts; `report`, `findings` and
`paper_pages` present them. `properties` has the papers' lemmas as predicates, which a check loads without the rest.
A row's `sense` qualifies its verdict ("wrong as stated"), `restores` is a repair, and `tried` says what was checked.
"""
