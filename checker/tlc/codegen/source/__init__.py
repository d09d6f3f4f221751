"""Translates the source code of a model to TLA+, statement by statement and with the author's names.

A function becomes an operator, an assignment a LET definition, a change in place an EXCEPT, and a loop a quantifier, a
fold or a recursive operator. The operations on lists, dicts and sets are defined in tla/ModelValues.tla.

- `syntax` and `printing` build and print TLA+ expressions.
- `datatypes`, `values` and `memory` have the types, values and variables of the code that is being translated, and
  `context` adds its control flow.
- `containers`, `unions`, `operators`, `methods` and `library` give the meaning of Python's operations.
- `expressions`, `attributes`, `comprehensions`, `targets`, `statements` and `loops` walk the syntax tree, with the help
  of `liveness`. `calls` and `functions` translate calls.
- `algorithm` infers the types of the state and the packets, and `system` connects the result to the network.
- `properties` translates the user's properties, with these types.

A `Value` is a TLA+ expression (`tla` is the module `syntax`) with its Python `Type`. A type has a `kind`, such as "set"
or "record" (any object with named fields), the types of its `parts`, and `alternatives` if it is a union. NEVER is the
type of no value, and STATIC that of a function, class or module. A value's `place` is the variable and path at which
its object is stored. It is borrowed if it may also be stored at an unknown place. A `Stream` is what a loop goes
through, and its `order` is "set" or "dict" if it stems from one, and so may differ between Python and TLA+.

The cross-check compares each state of the module with those of the Python model, but only in a small bound. So code
without a translation raises `Untranslatable`, and never gets a default. `Unreachable` is for Python's own errors.
"""
