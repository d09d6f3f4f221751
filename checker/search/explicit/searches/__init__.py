"""The orders in which global states are explored, and the search for fair cycles. `search` has their base class."""
