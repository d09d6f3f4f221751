"""Compiles kernels (functions marked `@kernel`) with Numba to self-contained native code, which runs without Numba.

Each kernel gets a generated entry function that unpacks its arguments from 64-bit words (see `runtime`).
"""

# mypy: disable-error-code="no-untyped-call, no-untyped-def"

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from itertools import count
from types import FunctionType
from typing import Any

import llvmlite.binding as llvm
import numba
import numpy as np
from numba import types
from numba.core import config
from numba.core.cpu import CPUTargetOptions
from numba.extending import intrinsic, overload
from numba.np.arrayobj import make_array, populate_array

from ..errors import EnvironmentProblem
from .runtime import DATA_OFFSET, CompiledKernel, Kernel, KernelDispatch, flat, target_machine

NO_REFCOUNTING: dict[str, Any] = {"_nrt": False} if hasattr(CPUTargetOptions, "_nrt") else {}
"""The option that disables reference counting of arrays, if this Numba has it. Kernels neither allocate nor retain
arrays, and the counting took most of their time."""

JIT_OPTIONS: dict[str, Any] = {
    "nogil": True,
    "boundscheck": False,
    "error_model": "numpy",
    "no_cpython_wrapper": True,
    "no_cfunc_wrapper": True,
    **NO_REFCOUNTING,
}
"""Numba options: no Python or C wrappers, and no exceptions, which would need the interpreter."""

ALLOWED_SYMBOLS = {"memcpy", "memmove", "memset", "log1p", "pow"}
"""The external functions that native code may call: every process has these."""


def compiled(kernel: Kernel, arguments: tuple[Any, ...], name: str) -> CompiledKernel:
    """Compile a kernel for the types of `arguments`, and export it as the symbol `name`.

    Raises TypeError for unsupported code, EnvironmentProblem if Numba is disabled, and Numba's own errors.
    """
    if getattr(config, "DISABLE_JIT"):  # noqa: B009 - Numba defines its settings at run time
        raise EnvironmentProblem("NUMBA_DISABLE_JIT switches the compiler off, and nothing runs without it: unset it")
    target = _build_dispatcher(kernel)
    target.compile(tuple(map(_numba_type, arguments)))
    results = _result_type_names(target.nopython_signatures[-1].return_type)
    names: dict[str, Any] = {"target": target, "array_at": array_at, "np": np, "float_of": float_of, "bits_of": bits_of}
    words = count()
    source = f"def entry(words, results):\n  result = target({_generate_tuple_source(arguments, words, names)})\n"
    if isinstance(results, str):
        source += f"  results[0] = {_word_converter(results)}(result)\n"
    else:
        source += "".join(f"  results[{i}] = {_word_converter(kind)}(result[{i}])\n" for i, kind in enumerate(results))
    exec(source, names)
    pointer = types.CPointer(types.uint64)
    entry = numba.njit(types.void(pointer, pointer), **JIT_OPTIONS)(names["entry"])
    return CompiledKernel(name, results, _emit_object_code(entry, name))


def _emit_object_code(entry: Any, name: str) -> bytes:
    """Emit object code that exports only the entry function. All other symbols get fixed names, because Numba's own
    names depend on earlier compilations and the code must be reproducible."""
    (signature,) = entry.signatures
    compiled_name = entry.overloads[signature].fndesc.llvm_func_name
    module = llvm.parse_assembly(entry.inspect_llvm(signature))
    machine = target_machine()
    for value in (*module.functions, *module.global_variables):
        if value.name == compiled_name:
            value.name = name
        elif not value.is_declaration:
            value.linkage = "internal"
    passes = llvm.create_new_module_pass_manager()
    passes.add_global_dead_code_eliminate_pass()
    passes.run(module, llvm.create_pass_builder(machine, llvm.create_pipeline_tuning_options()))
    module.name = name
    for number, value in enumerate((*module.functions, *module.global_variables)):
        if value.name != name and not value.is_declaration:
            value.name = f"part{number}"
    called = {function.name for function in module.functions if function.is_declaration}
    if unsupported := {other for other in called if not other.startswith("llvm.")} - ALLOWED_SYMBOLS:
        raise TypeError(f"{name} is no kernel: it needs {', '.join(sorted(unsupported))}")
    code: bytes = machine.emit_object(module)
    return code


@cache
def _build_dispatcher(kernel: Kernel) -> Any:
    """Return the Numba dispatcher of a kernel, building those of the kernels that it calls too."""
    function = kernel.function
    names: dict[str, Any] = {}
    own = FunctionType(function.__code__, names, function.__name__, function.__defaults__, function.__closure__)
    own.__module__, own.__qualname__ = function.__module__, function.__qualname__
    dispatcher = numba.njit(inline="always" if kernel.inlined else "never", **JIT_OPTIONS)(own)
    for name in set(function.__code__.co_names) & set(function.__globals__):
        value = function.__globals__[name]
        known = dispatcher if value is kernel else None
        names[name] = known or (_build_dispatcher(value) if isinstance(value, Kernel) else value)
        if isinstance(value, KernelDispatch):
            names[name] = _build_dispatch_stub(value)
        if value is flat:
            names[name] = flat_intrinsic
    return dispatcher


@cache
def _build_dispatch_stub(choice: KernelDispatch) -> Any:
    """Return a stub that Numba replaces by the kernel registered for the class of the first argument."""

    def stub(first: Any, *others: Any) -> Any:
        raise NotImplementedError(choice.name)

    parameters = ", ".join(("first", *choice.parameters))
    source = (
        f"def typed({parameters}):\n    function = of_class(first.instance_class)\n"
        f"    def call({parameters}):\n        return function({parameters})\n    return call\n"
    )
    names: dict[str, Any] = {"of_class": lambda known: _build_dispatcher(choice.functions[known])}
    exec(source, names)
    overload(stub, jit_options={"error_model": "numpy", "boundscheck": False, **NO_REFCOUNTING})(names["typed"])
    return stub


def _numba_type(value: Any) -> Any:
    """Return the Numba type of an argument. Arrays are always typed as writable."""
    if isinstance(value, np.ndarray):
        return types.Array(numba.from_dtype(value.dtype), value.ndim, "C")
    if isinstance(value, tuple):
        return types.BaseTuple.from_types(tuple(map(_numba_type, value)), None if type(value) is tuple else type(value))
    return types.int64 if type(value) is int else numba.typeof(value)


def _generate_tuple_source(values: tuple[Any, ...], words: Iterator[int], names: dict[str, Any]) -> str:
    """Generate the source that rebuilds a tuple's items from the words; add the classes it needs to `names`."""
    return "".join(_generate_value_source(value, words, names) + ", " for value in values)


def _generate_value_source(value: Any, words: Iterator[int], names: dict[str, Any]) -> str:
    if isinstance(value, np.ndarray):
        return f"array_at(words[{next(words)}], np.{value.dtype.name}, {value.ndim})"
    if isinstance(value, bool | np.bool_):
        return f"(words[{next(words)}] != 0)"
    if isinstance(value, int):
        return f"np.int64(words[{next(words)}])"
    if isinstance(value, float):
        return f"float_of(words[{next(words)}])"
    if isinstance(value, np.integer):
        return f"np.{value.dtype.name}(words[{next(words)}])"
    parts = _generate_tuple_source(value, words, names)
    if type(value) is tuple:
        return f"({parts})"
    name = f"{type(value).__name__}_{len(names)}"  # classes of two modules may have the same name
    names[name] = type(value)
    return f"{name}({parts})"


def _result_type_names(result: Any) -> list[str] | str:
    if result is types.none:
        return []
    if isinstance(result, types.Tuple | types.UniTuple):
        return [_result_type_name(part) for part in result.types]
    return _result_type_name(result)


def _result_type_name(result: Any) -> str:
    if not isinstance(result, types.Integer | types.Boolean) and result is not types.float64:
        raise TypeError(f"a kernel returns numbers and truth values, not {result}")
    return "bool" if isinstance(result, types.Boolean) else str(result)


def _word_converter(kind: str) -> str:
    """Return the name of the function that converts a result of this type to a 64-bit word."""
    return "bits_of" if kind == "float64" else "np.uint64"


@intrinsic
def float_of(typing_context, word):
    """Reinterpret a 64-bit word as a float."""

    def code(context, builder, signature, arguments):
        return builder.bitcast(arguments[0], context.get_value_type(types.float64))

    return types.float64(types.uint64), code


@intrinsic
def bits_of(typing_context, number):
    """Reinterpret a float as a 64-bit word."""

    def code(context, builder, signature, arguments):
        return builder.bitcast(arguments[0], context.get_value_type(types.uint64))

    return types.uint64(types.float64), code


@intrinsic(prefer_literal=True)
def array_at(typing_context, address, element, dimensions):
    """View the NumPy object at `address` as a contiguous Numba array."""
    made = types.Array(element.dtype, dimensions.literal_value, "C")

    def code(context, builder, signature, arguments):
        word = context.get_value_type(types.intp)

        def word_at(start, offset):
            return builder.load(builder.inttoptr(builder.add(start, word(offset)), word.as_pointer()))

        array = make_array(made)(context, builder)
        elements = builder.inttoptr(word_at(arguments[0], DATA_OFFSET), array.data.type)
        lengths = word_at(arguments[0], DATA_OFFSET + 16)
        shape = [word_at(lengths, 8 * axis) for axis in range(made.ndim)]
        size = word(context.get_abi_sizeof(context.get_data_type(made.dtype)))
        strides = [size]
        for length in reversed(shape[1:]):
            strides.insert(0, builder.mul(strides[0], length))
        populate_array(array, elements, shape, strides, size, None)
        return array._getvalue()

    return made(address, element, dimensions), code


@intrinsic
def flat_intrinsic(typing_context, values):
    """Implement `flat` in kernels: view a contiguous array as one-dimensional."""
    made = types.Array(values.dtype, 1, "C")

    def code(context, builder, signature, arguments):
        old = make_array(values)(context, builder, arguments[0])
        new = make_array(made)(context, builder)
        populate_array(new, old.data, [old.nitems], [old.itemsize], old.itemsize, None)
        return new._getvalue()

    return made(values), code
