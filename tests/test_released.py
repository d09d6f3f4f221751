"""Tests of backward compatibility: released imports and programs still work, and released files still open."""

import json
import subprocess
import sys
import warnings
from importlib import import_module
from pathlib import Path

import pytest

from precede import Bounds, check, read_trace
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.trace.replay import replay
from precede.checker.support.compat import MODULES, NAMES, PACKAGE

RELEASED = Path(__file__).parent / "released"


def test_every_released_module_can_be_imported():
    names = (RELEASED / "modules.txt").read_text().split()
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        assert len([import_module(name) for name in names]) > 400
    assert {PACKAGE + old for old in MODULES} <= set(names)


def test_an_old_name_gives_the_new_module_and_says_where_it_is():
    for old, new in MODULES.items():
        sys.modules.pop(PACKAGE + old, None)
        with pytest.warns(DeprecationWarning, match=f"{old} has moved to {PACKAGE}{new}$") as warned:
            __import__(PACKAGE + old)
        assert sys.modules[PACKAGE + old] is import_module(PACKAGE + new)
        assert warned[0].filename == __file__


def test_a_moved_function_is_still_found_in_its_old_module():
    for old, names in NAMES.items():
        for name, new in names.items():
            with pytest.warns(DeprecationWarning, match=new):
                assert getattr(import_module(PACKAGE + old), name).__module__ == PACKAGE + new


def test_the_old_signature_of_examine_still_works():
    sys.modules.pop(f"{PACKAGE}choosing", None)
    with pytest.warns(DeprecationWarning, match="exploration"):
        from precede.checker.search.legacy import examine
    bounds = Bounds(3, 2)
    result = examine(ModelCalls(load_model("rst"), bounds), bounds, ("CausalOrder",), engine="states", search="dfs")
    assert (result.verdict, result.distinct_states, result.search) == ("holds", 484, "dfs")


def test_an_exported_program_runs_without_a_warning():
    ended = subprocess.run([sys.executable, RELEASED / "exported.txt"], capture_output=True, text=True)
    assert (ended.returncode, ended.stderr) == (0, "") and "4 receive 2.1 at 3" in ended.stdout


def find_changed_fields(old, new, path=""):
    """Return the paths of the old document's fields that have another value in the new one."""
    if not isinstance(old, dict):
        return [] if old == new else [path]
    return [found for name in old for found in find_changed_fields(old[name], new[name], f"{path}/{name}")]


def test_a_result_keeps_its_released_fields_and_values():
    old = json.loads((RELEASED / "result.json").read_text())
    new = json.loads(json.dumps(check("rst", reading="RST-1b", sends=2).json))
    changed = {path.rpartition("/")[2] for path in find_changed_fields(old, new)}
    assert changed <= {"seconds", "peak_memory_bytes", "note", "notes"}
    assert replay(read_trace(RELEASED / "trace.json")).same
