"""Canned output for a fake TLC (the TLA+ model checker): (code, severity, text) messages in its `-tool` format."""

STARTED = (2262, 0, "TLC2 Version 2.15 of Day Month 20??")
PROGRESS = (2200, 0, "Progress(3) at now: 1,000 states generated, 900 distinct states found, 80 states left on queue.")
SUCCESS = (2193, 0, "Model checking completed. No error has been found.")
TOTALS = (2199, 0, "9 states generated, 7 distinct states found, 0 states left on queue.")
DEPTH = (2194, 0, "The depth of the complete state graph search is 3.")
VIOLATED = (2110, 1, "Invariant NotStuck is violated.")


def format_messages(*messages: tuple[int, int, str]) -> str:
    return "".join(f"@!@!@STARTMSG {n}:{s} @!@!@\n{text}\n@!@!@ENDMSG {n} @!@!@\n" for n, s, text in messages)
