"""`precede audit --sequence FIELD`: check a consumer's log alone, by an offset, version or log position in its records.

The log needs no sends: the numbers in that field, the *positions*, must rise.

- `rules` defines the check, `positions` parses the numbers, and `records` selects the lines that are compared.
- `runner` audits whole logs with `check`, and `monitor` follows a growing one.
- `report` gives the verdict. `field_summary` and `mixed_logs` tell it which fields the logs have and lack.
"""
