"""Starts TLC, and reads what it takes and gives.

- Running it: `command`, `process`.
- Its input and output: `config_file`, `output`, `values`, `coverage_table`.
"""
