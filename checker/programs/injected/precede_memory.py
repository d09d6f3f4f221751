"""Reads two things from the memory of CPython that Python code cannot see, although they decide what it does next.

One is the value stack of a frame, which holds, for example, the iterator of each `for` loop. The other is the hash
table of a set, which decides the order of its present and future elements. `precede_state` needs both to tell whether
two states of a program are the same. Nothing is ever written.
"""

from __future__ import annotations

import sys
from types import FrameType

from precede_bytecode import Opaque, analyse

try:
    import ctypes
except ImportError:  # Python can be built without it
    ctypes = None

WORD = 8
# Offsets in words of fields of CPython's structs, in the versions that `require_known_layout` accepts.
_FRAME_DATA = 3  # PyFrameObject.f_frame, which points to a _PyInterpreterFrame
_FUNCTION = 0 if sys.version_info < (3, 12) else 2  # in that: f_func, later called f_funcobj
_STACK_TOP = 8  # in that: stacktop, which is a count; later stackpointer, which is an address
_HAS_TAGS = sys.version_info >= (3, 14)
_ENTRIES = 10 if _HAS_TAGS else 9  # in that: localsplus
_SET_MASK, _SET_TABLE, _SET_FINGER = 4, 5, 7  # in PySetObject: mask, table and finger
_INTEGER_TAG = 0b11
"""With `_HAS_TAGS`, an entry whose lowest two bits are these is no address, but an integer in the other bits."""


def _read_words(address: int, count: int) -> list[int]:
    return memoryview(ctypes.string_at(address, count * WORD)).cast("q").tolist()


def _find_data(frame: FrameType) -> int:
    return _read_words(id(frame), _FRAME_DATA + 1)[_FRAME_DATA]


def _read_references(address: int, count: int) -> list[int]:
    """Read entries of a frame, and clear the lowest bit of each address, which says whether it is counted."""
    return [word if word & _INTEGER_TAG == _INTEGER_TAG else word & ~1 for word in _read_words(address, count)]


def read_entries(frame: FrameType, count: int) -> list[int]:
    """Return the addresses in the first entries of a frame: its variables, and then its value stack. 0 is no value."""
    return _read_references(_find_data(frame) + _ENTRIES * WORD, count)


def count_suspended_entries(frame: FrameType) -> int:
    """Return the number of entries in use in the frame of a generator that is not running."""
    data = _find_data(frame)
    if _HAS_TAGS:
        (top,) = _read_words(data + _STACK_TOP * WORD, 1)
        return (top - data) // WORD - _ENTRIES
    return ctypes.c_int.from_address(data + _STACK_TOP * WORD).value


def read_function(frame: FrameType) -> int:
    """Return the address of the function that a frame runs."""
    return _read_references(_find_data(frame), _FUNCTION + 1)[_FUNCTION]


def object_at(address: int) -> object:
    """Return the object at an address, which must be alive, or the integer that a frame keeps in place of one."""
    if address & _INTEGER_TAG == _INTEGER_TAG:  # such as the index of a loop over a list
        return address >> 2
    return ctypes.cast(address, ctypes.py_object).value


def read_set_layout(items: set | frozenset) -> tuple[int, ...]:
    """Return where `pop` goes on, the size of the table, and the places in use. That of a removed item is negative."""
    header = _read_words(id(items), _SET_FINGER + 1)
    size = header[_SET_MASK] + 1
    table = _read_words(header[_SET_TABLE], 2 * size)  # pairs (address, hash); a removed item has the hash -1
    places = [~place if table[2 * place + 1] == -1 else place for place in range(size) if table[2 * place]]
    return header[_SET_FINGER], size, *places


def require_known_layout() -> None:
    """Raise Opaque unless this interpreter keeps frames and sets as this module expects."""
    is_known = sys.implementation.name == "cpython" and (3, 11) <= sys.version_info < (3, 16)
    if not is_known or object.__basicsize__ != 2 * WORD:  # builds for debugging or without the GIL have longer headers
        raise Opaque("does not run on a standard 64-bit CPython 3.11 to 3.15")
    if sys.version_info >= (3, 14) and sys._jit.is_enabled():  # its code need not keep the frames up to date
        raise Opaque("runs on a Python whose JIT compiler is switched on")
    if ctypes is None:
        raise Opaque("runs on a Python without ctypes")
    if not _shows_own_frame(iter([0])) or read_set_layout({1, 3}) != (0, 8, 1, 3):
        raise Opaque("runs on a CPython whose memory precede cannot read")


def _shows_own_frame(iterator) -> bool:
    """Test the offsets: in this function's frame, `iterator` must be the first variable and begin the stack."""
    frame = sys._getframe()
    for _ in iterator:
        entries = read_entries(frame, len(analyse(frame.f_code).variables) + 1)
        return entries[0] == entries[-1] == id(iterator) and read_function(frame) == id(_shows_own_frame)
    return False
