"""Variables of a module that `hidden_places.LateImport` imports within a call."""

SEEN = set()
