"""Audit one long execution in partitions of bounded size, with the findings of one process."""
