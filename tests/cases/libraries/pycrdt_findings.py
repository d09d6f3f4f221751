"""What the wrapper reports in pycrdt 0.14.13, with library calls alone: each result, and what it should be."""

import json

from pycrdt import Assoc, Doc, Map, Text

writer, reader = Doc({"map": Map({"x": 2**63 - 1})}), Doc({"map": Map()})
reader.apply_update(writer.get_update())
print(json.dumps(["a large integer", reader["map"]["x"], writer["map"]["x"]]))

writer["text"] = text = Text("a")
text.insert(0, "bé")
try:
    index = text.sticky_index(3, Assoc.BEFORE).get_index()  # positions count bytes
except BaseException as panic:
    index = str(panic)
print(json.dumps(["a cursor", index, 3]))
