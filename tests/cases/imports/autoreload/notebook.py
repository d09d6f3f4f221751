"""Runs four cells in IPython. After the edit, "violated" is right."""
import os
import time
from pathlib import Path

from IPython.core.interactiveshell import InteractiveShell

MODEL = """from precede.models import Model, Packet, Step

class Clocks(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}
    def send(self, state, message):
        before = dict(state)
        state[message.sender] += 1
        return Step(state, [Packet(message.sender, d, message, before) for d in message.dests])
    def receive(self, state, packet):
        if all(packet.control[k] <= state[k] for k in state):
            state[packet.sender] += 1
            return Step(state, delivered=[packet.message])
"""

file = Path("clocks.py")
file.write_text(MODEL)
os.utime(file, (time.time() - 5,) * 2)
cell = InteractiveShell.instance().run_cell
cell("%load_ext autoreload\n%autoreload 2\nfrom precede import check\nfrom clocks import Clocks")
cell("print('before the edit:', check(Clocks, strict=False).verdict)")
file.write_text(MODEL.replace("if all(", "if any("))
names = "Clocks.receive.__code__.co_names[0]"
cell(f"print('reloaded:', {names}, '| verdict:', check(Clocks, strict=False).verdict, '| afterwards:', {names})")
cell("print('again:', check(Clocks, strict=False).verdict, '| as a file:', check('clocks.py', strict=False).verdict)")
