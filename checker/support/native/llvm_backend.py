"""All calls of LLVM: turning the text of a module into native code, and loading that code into this process.

The code runs on every processor of this architecture, so a cache that was filled on one machine serves a whole cluster.
llvmlite is imported late, because precede also works without it (`LLVMFailure`).
"""

import ctypes
import struct
from array import array
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

import numpy as np

from .runtime import DATA_OFFSET, MAX_RESULTS, CompiledKernel, LLVMFailure

_ENTRY_TYPE = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_void_p)


@contextmanager
def _calling_llvm() -> Iterator[Any]:
    """Provide llvmlite's binding, and raise its errors as LLVMFailure."""
    try:
        import llvmlite.binding as llvm

        yield llvm
    except (ImportError, OSError, RuntimeError) as error:
        lines = str(error).strip().splitlines() or [type(error).__name__]
        raise LLVMFailure(lines[0]) from error


@cache
def start_llvm() -> Any:
    """Return the LLVM engine of this process. Raises LLVMFailure if native kernels cannot run here."""
    _check_array_layout()
    with _calling_llvm() as llvm:
        llvm.check_jit_execution()  # a hardened system may forbid executable memory
        return llvm.create_mcjit_compiler(llvm.parse_assembly(""), target_machine())


def _check_array_layout() -> None:
    """Raise LLVMFailure unless a NumPy array keeps its data and shape where compiled code looks for them."""
    example = np.zeros((2, 3))
    data, dimensions, shape = (ctypes.c_int64 * 3).from_address(id(example) + DATA_OFFSET)
    if data != example.ctypes.data or dimensions != 2 or tuple((ctypes.c_int64 * 2).from_address(shape)) != (2, 3):
        raise LLVMFailure("compiled code needs the arrays of NumPy 2 on a 64-bit CPython")


@cache
def target_machine() -> Any:
    """Return the LLVM target machine for which native code is compiled."""
    with _calling_llvm() as llvm:
        llvm.initialize_native_target()
        llvm.initialize_native_asmprinter()
        target = llvm.Target.from_default_triple()
        return target.create_target_machine(cpu="generic", opt=3, codemodel="jitdefault", jit=True)


def describe_target() -> str:
    """Return the version of LLVM and the kind of system. Code for another description cannot be used."""
    with _calling_llvm() as llvm:
        return f"{llvm.llvm_version_info} {llvm.get_default_triple()}"


def emit_object_code(text: str) -> bytes:
    """Optimise a module, given as LLVM assembly, and return its object file."""
    machine = target_machine()
    with _calling_llvm() as llvm:
        module = llvm.parse_assembly(text)
        module.triple, module.data_layout = machine.triple, str(machine.target_data)
        module.verify()
        options = llvm.create_pipeline_tuning_options(speed_level=2)
        options.loop_vectorization, options.loop_unrolling = True, False
        passes = llvm.create_pass_builder(machine, options)
        passes.getModulePassManager().run(module, passes)
        code: bytes = machine.emit_object(module)
    return code


class LoadedKernel:
    """The native code of one kernel for one combination of argument types, loaded and callable."""

    def __init__(self, compiled: CompiledKernel) -> None:
        """Load the code. Not thread-safe: the whole process shares one LLVM engine."""
        self.compiled = compiled
        engine = start_llvm()
        with _calling_llvm() as llvm:
            engine.add_object_file(llvm.ObjectFileRef.from_data(compiled.code))
            engine.finalize_object()
            address = engine.get_function_address(compiled.name)
        if not address:
            raise LLVMFailure(f"it did not load {compiled.name}")
        self._call = _ENTRY_TYPE(address)

    def __call__(self, arguments: tuple[Any, ...], words: array[int]) -> Any:
        """Call the kernel with the marshalled `words`; return None, a number, or a tuple of numbers."""
        results = (ctypes.c_uint64 * MAX_RESULTS)()
        self._call(words.buffer_info()[0], results)
        types = self.compiled.results
        if isinstance(types, str):
            return _unmarshal_result(types, results[0])
        return tuple(map(_unmarshal_result, types, results)) if types else None


def _unmarshal_result(kind: str, word: int) -> float:
    """Return the number of the type `kind` whose bits are those of the unsigned `word`."""
    if kind == "bool":
        return bool(word)
    if kind == "float64":
        number: float = struct.unpack("d", struct.pack("Q", word))[0]
        return number
    is_negative = kind == "int64" and word >= 1 << 63
    return word - (1 << 64) if is_negative else word
