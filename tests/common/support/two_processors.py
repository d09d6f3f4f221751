"""A patch that lets precede start its helper process on any machine and after any earlier test."""

import os
import threading


def allow_second_process(monkeypatch):
    """Report two processors, and overlook the idle threads that Spark or a browser left in this process."""
    existing_threads = set(threading.enumerate())
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: {0, 1}, raising=False)
    monkeypatch.setattr(threading, "active_count", lambda: 1 + len(set(threading.enumerate()) - existing_threads))
