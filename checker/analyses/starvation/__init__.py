"""Sender starvation: how long an algorithm can keep a process from sending."""
