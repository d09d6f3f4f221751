"""Implements `prefetch`, a hint to load an array element into the processor's cache, for Numba as an LLVM instruction.

It changes no result, so the source digests that identify compiled code do not cover this file.
"""

# mypy: disable-error-code="no-untyped-call, no-untyped-def"

from __future__ import annotations

from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import lower_builtin, type_callable
from numba.np.arrayobj import make_array

from .runtime import prefetch

READ, EVERY_CACHE, DATA = 0, 3, 1
"""The arguments of `llvm.prefetch` after the address."""


def _type_prefetch(context):
    return lambda values, index: types.none


def _lower_prefetch(context, builder, signature, arguments):
    array_type, index_type = signature.args
    values = make_array(array_type)(context, builder, arguments[0])
    index = context.cast(builder, arguments[1], index_type, types.intp)
    offset = builder.mul(index, builder.extract_value(values.strides, 0))
    address = builder.gep(builder.bitcast(values.data, cgutils.voidptr_t), [offset])
    function_type = ir.FunctionType(ir.VoidType(), [cgutils.voidptr_t, *[cgutils.int32_t] * 3])
    function = cgutils.get_or_insert_function(builder.module, function_type, "llvm.prefetch.p0")
    builder.call(function, [address, *map(cgutils.int32_t, (READ, EVERY_CACHE, DATA))])
    return context.get_dummy_value()


type_callable(prefetch)(_type_prefetch)
lower_builtin(prefetch, types.Array, types.Integer)(_lower_prefetch)
