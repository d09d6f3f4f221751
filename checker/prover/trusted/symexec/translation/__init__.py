"""The entry points of symbolic execution, which translate all methods of a model into formulas.

- `algorithm.translate_direct`: a *direct* model, which has no buffers, relays or signals (control messages).
- `protocol.translate_protocol`: any other model. `handlers` describes its result.
- `batches`, `prompt_protocol`, `delta_encoding`: variants of the latter, for particular kinds of algorithms.
"""
