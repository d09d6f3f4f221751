"""The tests. Their folders mirror those of the sources, and `common` has the code that they share."""
