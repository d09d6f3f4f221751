"""An application with a lock, a data file and a proxy."""
import fcntl
import json
import sys

from proxies import LazyModule, Proxy

lock = open("app.lock", "w")
fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
with open("prices.json") as file:
    PRICES = json.load(file)
task = Proxy()
sys.modules["plugin"] = LazyModule("plugin")
SLACK = 0
