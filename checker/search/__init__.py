"""Bounded model checking: the search engines, and `dispatch`, which chooses among them."""
