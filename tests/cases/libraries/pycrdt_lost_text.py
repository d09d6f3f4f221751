"""pycrdt 0.14.13 leaves an update unapplied although all three have arrived. Exits with 1 while it does."""

import sys

from pycrdt import Doc, Map, Text

writer, reader, updates = Doc(), Doc(), []
text, table = writer.get("text", type=Text), writer.get("map", type=Map)
subscription = writer.observe(lambda event: updates.append(event.update))
text += "a"
table["key"] = "value"
text += "b"

for index in (1, 2, 0):
    reader.apply_update(updates[index])
received = str(reader.get("text", type=Text))
print(f"writer: {text}, reader: {received}")
sys.exit(received != str(text))
