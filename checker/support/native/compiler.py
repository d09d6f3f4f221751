"""Compiles a kernel, a numeric Python function marked `@kernel`, with LLVM to self-contained native code.

`translator` turns the function into LLVM assembly. This module adds the entry point that Python calls, `void
name(words, results)`, and has LLVM compile both. `words` has 64 bits for each argument, with tuples flattened: a number
itself, or the address of a NumPy array object. The entry point unpacks these into the *frame*, an array on the stack
that has each number, and each array's data address and shape. The kernel reads its arguments from there, and its
results are written to `results`, one word each.
"""

from collections.abc import Iterator
from typing import Any

from .ir_builder import (
    DECLARATIONS,
    FLOAT,
    INT,
    Array,
    Builder,
    Group,
    Number,
    Struct,
    Type,
    Unsupported,
    Value,
    constant,
    split,
    type_of,
)
from .llvm_backend import emit_object_code
from .runtime import DATA_OFFSET, MAX_RESULTS, CompiledKernel, Kernel
from .translator import Module

RESULT_TYPES = {"b": "bool", "i": "int64", "u": "uint64", "f": "float64"}
"""The name of a result's type, by NumPy's letter for its kind."""

ENTRY = """
@ranks = private constant [{count} x i8] [{ranks}]

define void @"{name}"(ptr %words, ptr %results) nounwind {{
start:
  %frame = alloca i64, i64 {frame_words}
  br label %argument
argument:
  %index = phi i64 [0, %start], [%next_index, %copied]
  %cell = phi ptr [%frame, %start], [%next_cell, %copied]
  %is_done = icmp eq i64 %index, {count}
  br i1 %is_done, label %run, label %read
read:
  %word_at = getelementptr i64, ptr %words, i64 %index
  %word = load volatile i64, ptr %word_at
  store volatile i64 %word, ptr %cell
  %rank_at = getelementptr i8, ptr @ranks, i64 %index
  %rank_byte = load volatile i8, ptr %rank_at
  %rank = zext i8 %rank_byte to i64
  %is_number = icmp eq i64 %rank, 0
  br i1 %is_number, label %copied, label %array
array:
  %object = inttoptr i64 %word to ptr
  %data_at = getelementptr i8, ptr %object, i64 {data_offset}
  %data = load ptr, ptr %data_at
  store volatile ptr %data, ptr %cell
  %shape_at = getelementptr i64, ptr %data_at, i64 2
  %shape = load ptr, ptr %shape_at
  br label %dimension
dimension:
  %axis = phi i64 [0, %array], [%next_axis, %dimension]
  %next_axis = add i64 %axis, 1
  %length_at = getelementptr i64, ptr %shape, i64 %axis
  %length = load i64, ptr %length_at
  %length_cell = getelementptr i64, ptr %cell, i64 %next_axis
  store volatile i64 %length, ptr %length_cell
  %is_last = icmp eq i64 %next_axis, %rank
  br i1 %is_last, label %copied, label %dimension
copied:
  %next_index = add i64 %index, 1
  %used = add i64 %rank, 1
  %next_cell = getelementptr i64, ptr %cell, i64 %used
  br label %argument
run:
  call void @body(ptr %frame, ptr %results)
  ret void
}}

define internal void @body(ptr align 8 dereferenceable({frame_bytes}) %frame, ptr %results) nounwind noinline {{
{body}}}
"""
"""The LLVM text of the entry function. `@ranks` has the number of dimensions of each argument, 0 for a number. It does:

    for word, rank in zip(words, ranks):
        frame += [word] if rank == 0 else [the data address of the array at `word`, *its shape]
    body(frame, results)

The kernel's loads tell LLVM that the frame never changes, which is true only once it is filled. So `body` is a function
of its own that is never inlined, and the stores that fill the frame are `volatile`, so that LLVM keeps them.
"""


def compiled(kernel: Kernel, arguments: tuple[Any, ...], name: str) -> CompiledKernel:
    """Compile a kernel for the types of `arguments`, and export it as the symbol `name`. Raises `Unsupported`."""
    module, builder = Module(), Builder()
    # The function `body` reads each argument from the frame, calls the kernel, and stores what that returns.
    frame = Value(type_of(arguments), ("%frame",))
    result = module.call(builder, kernel, [builder.item(frame, constant(i)) for i in range(len(arguments))])
    results = _store_results(builder, split(result) if isinstance(result.type, Group) else [result])
    # The entry point around it. An argument takes one word of the frame, and one more for each of its dimensions.
    ranks = list(_list_ranks(frame.type))
    words = sum(ranks) + len(ranks) + 1  # one spare word, so that the frame is never empty
    body = builder.body()
    entry = ENTRY.format(
        name=name,
        count=len(ranks),
        ranks=", ".join(f"i8 {rank}" for rank in ranks),
        frame_words=words,
        frame_bytes=8 * words,
        data_offset=DATA_OFFSET,
        body=body,
    )
    code = emit_object_code(entry + module.format_definitions(body) + DECLARATIONS)
    return CompiledKernel(name, results if isinstance(result.type, Group) else results[0], code)


def _list_ranks(type: Type) -> Iterator[int]:
    """Yield the dimensions of each array among the arguments, and 0 for each number."""
    if isinstance(type, Struct):
        for item in type.items:
            yield from _list_ranks(item)
    elif isinstance(type, Array) and type.dimensions == 0:
        raise Unsupported("an array without dimensions")
    else:
        yield type.dimensions if isinstance(type, Array) else 0


def _store_results(builder: Builder, values: list[Value]) -> list[str]:
    """End the function `body` by writing each value as a word; return the names of their types."""
    names = []
    for place, value in enumerate(values):
        if not isinstance(value.type, Number) or place >= MAX_RESULTS:
            raise Unsupported(f"a result other than up to {MAX_RESULTS} numbers")
        names.append(RESULT_TYPES[value.type.kind])
        # `%results` as an array of this value's type. An array's registers are its address and its length.
        words = Value(Array(FLOAT if value.type == FLOAT else INT, 1), ("%results", str(MAX_RESULTS)))
        builder.store(builder.view(words, constant(place)), value)
    builder.block.lines.append("ret void")
    return names
