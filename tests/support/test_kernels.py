"""Tests of kernels, the functions that are compiled to native code: argument types, results, and the disk cache."""

import gc
import math
import warnings
from collections import namedtuple
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pytest
from numpy.typing import NDArray

from precede.checker.support.native import disk_cache, kernels, runtime
from precede.checker.support.native.disk_cache import KernelCache
from precede.checker.support.native.kernels import flat

pytestmark = pytest.mark.filterwarnings("error")


@pytest.fixture(scope="module", autouse=True)
def collect_earlier_garbage():
    """A file that another module's test left open must not raise its warning here."""
    with warnings.catch_warnings(action="ignore", category=ResourceWarning):
        gc.collect()


class Inner(NamedTuple):
    rows: NDArray[np.int32]
    size: NDArray[np.int64]


class Outer(NamedTuple):
    inner: Inner
    flags: NDArray[np.uint8]


def total(outer, plain, offset, negate):
    """A sample kernel that reads nested tuples, arrays of several types, an integer and a Boolean."""
    result = np.int64(offset)
    for row in range(outer.inner.size[0]):
        for column in range(outer.inner.rows.shape[1]):
            result += outer.inner.rows[row, column] * outer.flags[row]
    result += plain[0][0] + plain[1]
    return -result if negate else result


def arguments(offset=0, negate=False):
    """Return sample arguments for `total`; with the defaults, its result is 998."""
    rows = np.array([[1, 2], [3, -4], [50, 60]], np.int32)
    return (
        Outer(Inner(rows, np.array([2])), np.array([1, 10], np.uint8)), (np.array([1000]), 5), offset, negate,
    )  # fmt: skip


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty folder that serves as the kernel cache."""
    monkeypatch.setattr(kernels, "CACHE", KernelCache([tmp_path]))
    return tmp_path


def test_fresh_and_cached_kernels_match_the_python_function(folder: Path) -> None:
    cases = [(0, False), (-7, True), (np.int32(-3), True), (np.uint64(2), np.bool_(False))]
    expected = [total(*arguments(*case)) for case in cases]
    assert expected[:2] == [998, -991]
    for _ in range(2):  # the second kernel finds the files of the first
        again = kernels.kernel(total)
        assert [again(*arguments(*case)) for case in cases] == expected
    assert len(list(folder.glob("*.kernel"))) == 3  # int, int32 and uint64 with numpy's bool are three signatures


def test_a_kernel_sees_arrays_that_were_enlarged_in_place(folder: Path) -> None:
    def length_and_last(bundle):
        return len(bundle.size), bundle.size[len(bundle.size) - 1] < 0

    done = kernels.kernel(length_and_last)
    bundle = Inner(np.zeros((1, 1), np.int32), np.array([3]))
    assert done(bundle) == (1, False)
    bundle.size.resize((1000,), refcheck=False)
    bundle.size[999] = -1
    assert done(bundle) == (1000, True)


def test_differently_nested_arguments_have_different_signatures(folder: Path) -> None:
    """Both argument lists flatten to the same arrays, in tuples of the same classes."""

    def difference(first, second):
        return first[0] - second[0]

    done = kernels.kernel(difference)
    one, two = np.array([1]), np.array([2])
    assert (done(one, two), done(two, one)) == (-1, 1)
    assert runtime.marshal_arguments(((one,), two))[0] != runtime.marshal_arguments((two, (one,)))[0]


def test_two_classes_of_the_same_name_are_told_apart(folder: Path) -> None:
    def made(*fields: str) -> Any:
        return namedtuple("Same", fields)

    def first_and_second(one, two):
        return one.first[0] * 10 + two.second[0]

    one, two = made("first", "second"), made("second", "first")
    a, b = np.array([1]), np.array([2])
    assert kernels.kernel(first_and_second)(one(a, b), two(a, b)) == 11


def test_a_damaged_file_is_compiled_anew(folder: Path) -> None:
    assert kernels.kernel(total)(*arguments()) == 998
    (file,) = folder.glob("*.kernel")
    whole = file.read_bytes()
    for damaged in (b"", whole[:-20], whole[:-1] + b"x", b"[]\n" + whole, b"1", whole.replace(b"int64", b"bool")):
        file.write_bytes(damaged)
        assert disk_cache.load_kernel(file) is None
        assert kernels.kernel(total)(*arguments()) == 998
        assert disk_cache.load_kernel(file) is not None


def test_the_file_of_another_kernel_is_not_run(folder: Path) -> None:
    disk_cache.save_kernel(folder / "one.kernel", runtime.CompiledKernel("other", "int64", b"code"))
    assert disk_cache.load_kernel(folder / "one.kernel") is None


def test_changed_globals_never_select_outdated_code(folder: Path) -> None:
    def choose(number):
        return pick(number, 2)

    def from_module():
        return runtime.MAX_RESULTS

    pick = min
    early = kernels.kernel(choose)
    assert early(1) == 1
    pick = max
    assert kernels.kernel(choose)(1) == 2
    assert early(1.0) == 1.0  # compiled now, but cached under the digest for `min`
    with pytest.raises(TypeError, match="do not support the constant <module"):
        kernels.kernel(from_module)()


def test_without_a_folder_kernels_are_compiled_for_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kernels, "CACHE", KernelCache([]))
    assert kernels.kernel(total)(*arguments()) == 998


def test_unsupported_arguments_results_and_functions_are_refused(folder: Path) -> None:
    def first(values):
        return values[0]

    def text(values):
        return "text"

    def gamma(values):
        return np.int64(math.gamma(np.float64(values[0])))

    def checked(values):
        if values[0] < 0:
            raise ValueError("negative")
        return values[0]

    with pytest.raises(TypeError, match="contiguous"):
        kernels.kernel(first)(np.zeros((4, 2))[:, 0])
    with pytest.raises(TypeError, match="do not support the constant 'text'"):
        kernels.kernel(text)(np.zeros(4))
    with pytest.raises(TypeError, match="do not support a call of <built-in function gamma>"):
        kernels.kernel(gamma)(np.array([1]))
    with pytest.raises(TypeError, match=r"checked, line \d+: kernels do not support the statement Raise"):
        kernels.kernel(checked)(np.array([-1]))


def test_a_kernel_can_write_through_a_flat_view_of_an_array(folder: Path) -> None:
    values = np.arange(12).reshape(2, 3, 2)
    kernels.kernel(negate_second)(values)
    assert values.tolist() == [[[0, 1], [2, 3], [4, 5]], [[-6, -7], [-8, -9], [-10, -11]]]


def negate_second(values):
    row = flat(values[1])
    for x in range(len(row)):
        row[x] = -row[x]


def test_a_kernel_takes_and_returns_floats(folder: Path) -> None:
    def scaled(pair, factor):
        return pair[0][1] * factor, pair[1]

    assert kernels.kernel(scaled)((np.array([0.5, 1.25]), -0.1), 2.5) == (3.125, -0.1)


size = runtime.KernelDispatch("size", ("factor",))


def tenfold(bundle):
    return size(bundle, 10)


def test_dispatch_selects_a_kernel_by_the_class_of_the_first_argument(folder: Path) -> None:
    def rows(bundle, factor):
        return len(bundle.rows) * factor

    def flags(bundle, factor):
        return len(bundle.flags) * factor

    size.functions = {Inner: kernels.kernel(rows), Outer: kernels.kernel(flags)}
    outer = arguments()[0]
    done = kernels.kernel(tenfold)
    assert (done(outer), done(outer.inner)) == (20, 30)


def test_each_dtype_gets_its_own_native_code(folder: Path) -> None:
    def last(values):
        return values[len(values) - 1]

    done = kernels.kernel(last)
    assert done(np.array([1, -2], np.int64)) == -2
    assert done(np.array([1, -2], np.int8)) == -2
    assert done(np.array([1, 2**63 + 1], np.uint64)) == 2**63 + 1
    assert done(np.array([True, False])) is False
