"""The Python API. A *job* is one task of precede, such as a check or an audit, and each has a module here.

Such a module has three parts: a frozen dataclass of options, of which each `option(...)` is both a flag of the command
and a keyword of the function; a function `run_...(options, progress)`, the *dispatcher*, which does the work and
returns the result; and the public function, such as `precede.check`, which turns its keywords into the options and
calls the dispatcher. The commands call the same dispatchers. Nothing here prints, exits or imports Click. Engines are
imported inside the functions, so that the command line starts quickly.
"""
