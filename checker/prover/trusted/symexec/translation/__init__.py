"""The entry points of symbolic execution, which translate all methods of a model into SMT formulas for the prover.

- `algorithm.translate_direct`: a direct model.
- `protocol.translate_protocol`: any other model. `methods` executes one method, and `handlers` describes the result.
- `batches`, `prompt_protocol`, `delta_encoding`: variants of the latter, for particular kinds of algorithms.
- `model_interface` has the symbolic arguments of the methods, and `bookkeeping` leaves out fields such as statistics.

A method of a model returns a `Step`: the new state, the packets to transmit, and the messages to deliver. Translated, a
method or a loop is a *step handler*, and each Step that it can return is a *move*, with the *guard* under which it
does. The *protocol* is the whole translated model.

In the formulas, the process ME takes the step. It sends its message NUMBER, with a copy for TO, or it receives message
NUMBER of SENDER. That was transmitted by FROM, which differs from SENDER only if the model relays messages. DEST(k, t,
d) says that message t of k is addressed to d. The names of SMT functions begin with STATE for the state of ME, and with
CONTROL for the control information on a copy.
"""
