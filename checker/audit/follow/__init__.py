"""Check a log while it is written (--follow). `stream` reads it, and feeds a `monitor` or a `window`."""
