"""Semantics layer: bounds, models, properties, single runs, results and traces."""
