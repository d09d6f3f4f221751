"""Find the messages in the events of a log, by ids or vector clocks, and pair each delivery with its send."""
