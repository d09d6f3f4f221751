"""The entry points of symbolic execution, which translate all methods of a model into SMT formulas for the prover.

A model is a user's message-ordering algorithm: a Python class with methods such as `start`, `send` and `receive`.

- `algorithm.translate_direct`: a *direct* model, which buffers nothing, passes on no message of another process, and
  sends no control messages.
- `protocol.translate_protocol`: any other model. `methods` executes one method, and `handlers` describes the result.
- `batches`, `prompt_protocol`, `delta_encoding`: variants of the latter, for particular kinds of algorithms.
- `model_interface` has the symbolic arguments of the methods, and `bookkeeping` leaves out fields such as statistics.
"""
