"""Replay a log through an algorithm: does it follow the model, and what would the algorithm have sent?

The log's processes count from 0, and the model's from 1. Events, messages and copies (a message to one destination)
are indices into the arrays of the `execution`, and of `paired`, which links deliveries with sends.
"""
