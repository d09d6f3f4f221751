"""Starts nodes whose models print or compile differently in each process: python unchanged_models.py STORES.json

It adds their stored records to that file, and prints their descriptions.
"""

import enum
import json
import sys
from dataclasses import dataclass, field
from pathlib import Path

from precede.models.rst import RST
from precede.runtime import Core

MOST = 100
NAMES = {"orders", "bills", "stock", "mail", "it's {odd}, this: one"}
Colour = enum.Enum("Colour", "RED GREEN BLUE")


def is_small(processes):
    return processes < MOST


class Asserts(RST):
    def start(self, me, processes):
        assert is_small(processes)
        return super().start(me, processes)


@dataclass(frozen=True)
class Settings:
    topics: frozenset


@dataclass(frozen=True)
class Sets(RST):
    topics: set = field(default_factory=NAMES.copy)
    nested: dict = field(default_factory=lambda: {"b": [Settings(frozenset(NAMES))], "a": set(Colour)})


file = Path(sys.argv[1])
stores = json.loads(file.read_text()) if file.exists() else {}
for model in (Asserts, Sets):
    for epoch in (1, 2):
        records = stores.setdefault(f"{model.__name__} {epoch}", {})
        stored = {key: bytes.fromhex(value) for key, value in records.items()}
        core = Core(model, me=1, processes=2, epoch=epoch, stored=stored)
        records.update({key: value.hex() for key, value in core.take_output().changes.items()})
        assert Core(model, me=2, processes=2, epoch=epoch).description == core.description
        print(core.description)
file.write_text(json.dumps(stores, indent=1) + "\n")
