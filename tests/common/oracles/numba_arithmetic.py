"""Compares the arithmetic of our compiler of kernels with Numba's. Run it in a process that can import Numba."""

import runpy
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from precede.checker.support.native import kernels
from precede.checker.support.native.bounds_checks import CheckedKernel
from precede.checker.support.native.disk_cache import KernelCache

DTYPES = ["bool", "int32", "int64", "uint8", "uint64"]

EXPRESSIONS = [
    *(f"a {operator} b" for operator in ("+", "-", "*", "//", "%", "&", "|", "^", "<", "<=", "==", "!=", ">", ">=")),
    *("a << (b & 31)", "a >> (b & 31)", "a / (abs(np.int32(b)) % 5 + 1)", "min(a, b)", "max(a, b)", "a if i else b"),
    *("a and b", "a or b", "~a", "not a", "np.int32(a)", "np.uint8(a)", "np.uint64(a)", "np.int64(a)", "np.bool_(a)"),
    *("a + 0x9E3779B97F4A7C15", "a > 0", "a != -1", "(a & 7) * 0.5"),
]


def compare(dtypes: tuple[str, str], tmp_path: Path) -> None:
    """Each result is stored as a float too, which shows whether its type is signed."""
    lines = ["import numpy as np", "def compute(first, second, i, j, bits, floats):", "  a, b = first[i], second[j]"]
    is_mixed = "uint64" in dtypes and any(dtype.startswith("int") for dtype in dtypes)
    for place, expression in enumerate(EXPRESSIONS):
        if is_mixed and expression in ("min(a, b)", "max(a, b)", "a if i else b", "a and b", "a or b"):
            continue  # refused, where Numba rounds to floats
        lines += [f"  floats[{place}] = {expression}", f"  if floats[{place}] < 4e18: bits[{place}] = {expression}"]
    (tmp_path / "generated.py").write_text("\n".join(lines))
    namespace = runpy.run_path(str(tmp_path / "generated.py"))
    function = namespace["compute"]
    function.__globals__.update(namespace)
    numbers = np.array([0, 1, 2, 7, 200, -1, -7, 2**31 - 1, 1 - 2**31, 2**53 + 1, -(2**61)])
    first, second = (numbers.astype(dtype) for dtype in dtypes)
    both = kernels.kernel(function), CheckedKernel(function, False, NotImplemented)
    for i, j in product(range(len(numbers)), repeat=2):
        results = []
        for compiled in both:
            bits, floats = np.zeros(len(EXPRESSIONS), np.int64), np.zeros(len(EXPRESSIONS))
            compiled(first, second, i, j, bits, floats)
            results.append(dict(zip(EXPRESSIONS, zip(bits.tolist(), floats.tolist(), strict=True), strict=True)))
        assert results[0] == results[1], (first[i], second[j])


if __name__ == "__main__":
    kernels.CACHE = KernelCache([])
    pairs = list(product(DTYPES, repeat=2))
    for pair in pairs:
        with TemporaryDirectory() as folder:
            compare(pair, Path(folder))
    print(len(pairs), "pairs of types agree")
