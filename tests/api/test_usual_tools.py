"""What the user of a real Jupyter kernel, or of pytest, sees of a model's places and errors."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from precede.checker.support.errors import ModelError

RIGHT = (Path(__file__).parents[1] / "cases/setup/clocks.py").read_text("utf-8")
WRONG = RIGHT.replace("dict(state)", "{k: n * (k == message.sender) for k, n in state.items()}")
RAISING = RIGHT.replace("control[k]", "control[k + 1]")
EXECUTE = """
import json, sys, nbclient
from nbformat.v4 import new_code_cell, new_notebook
book = new_notebook(cells=[new_code_cell(source) for source in json.load(sys.stdin)])
nbclient.NotebookClient(book, allow_errors=True, startup_timeout=300).execute()
print(json.dumps([cell.outputs for cell in book.cells]))
"""


@pytest.fixture(scope="module")
def jupyter(tmp_path_factory):
    """The environment variables for a Jupyter in a folder of its own."""
    folder = tmp_path_factory.mktemp("jupyter")
    install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--target", folder]
    subprocess.run([*install, "nbclient>=0.11,<1", "ipykernel>=7,<8"], check=True)
    paths = {"PYTHONPATH": folder, "JUPYTER_PATH": folder / "share/jupyter", "IPYTHONDIR": folder / "settings"}
    return os.environ | {name: str(path) for name, path in paths.items()}


def run_cells(jupyter, folder, *cells):
    """Run the cells in a new kernel, and return the text of each result and each error."""
    command = [sys.executable, "-c", EXECUTE]
    printed = subprocess.check_output(command, input=json.dumps(cells), cwd=folder, env=jupyter, text=True)
    assert not re.search(r"\d{6}\.py", printed), "a text or a page has the made-up file of a cell"
    outputs = [output for cell in json.loads(printed) for output in cell if output["output_type"] != "stream"]
    return [output["data"]["text/plain"] if "data" in output else "\n".join(output["traceback"]) for output in outputs]


@pytest.mark.external
def test_a_notebook_names_cells_and_shows_the_frames_of_the_model_and_the_run(jupyter, tmp_path):
    check = "import precede; r = precede.check(Clocks, sends=2); r"
    replays = ["precede.replay(r.trace)", "precede.replay(r.trace, model=Clocks).exit_code"]
    violated, refused, replayed, raised = run_cells(jupyter, tmp_path, WRONG, check, *replays, RAISING, check)
    assert "Cell In[1]:13: `all(" in violated
    assert "model=Class" in refused and refused.count("\n") == 3 and replayed == "0"
    assert set(re.findall(r'File "(.*?)"', raised)) == {"Cell In[5]", "Cell In[6]"} and "send 1.1" in raised
    assert raised.endswith("KeyError: 4 (Cell In[5], line 13)") and raised.count("\n") < 40


@pytest.mark.external
def test_after_autoreload_the_prover_advises_a_restart_which_helps(jupyter, tmp_path):
    (tmp_path / "base.py").write_text(WRONG)
    load = "%load_ext autoreload\n%autoreload 2\nimport precede\nfrom base import Clocks"
    # Only a job before the edit lets precede see that %autoreload has applied all of it.
    check, edit = "first = precede.check(Clocks, sends=1, strict=False)", f"%%writefile base.py\n{RIGHT}"
    (refused,) = run_cells(jupyter, tmp_path, load, check, edit, "precede.prove(Clocks)")
    assert "restart the kernel" in refused and "rewrite this line" not in refused
    assert run_cells(jupyter, tmp_path, load, "precede.prove(Clocks).exit_code") == ["0"]


def test_the_switch_for_debugging_leaves_the_traceback_to_ipython(monkeypatch):
    monkeypatch.delenv("PRECEDE_DEBUG", raising=False)
    assert ModelError("wrong")._render_traceback_()[-1] == "ModelError: wrong"
    monkeypatch.setenv("PRECEDE_DEBUG", "1")
    assert not hasattr(ModelError("wrong"), "_render_traceback_")


@pytest.mark.slow
def test_pytest_shows_the_frames_of_the_test_and_the_model_and_the_run(tmp_path):
    (tmp_path / "clocks.py").write_text(RAISING)
    (tmp_path / "test_mine.py").write_text("import precede\ndef test_it():\n    precede.check('clocks.py', sends=2)\n")
    out = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True).stdout
    assert set(re.findall(r"\w+\.py", out)) == {"test_mine.py", "clocks.py"} and out.count("\n") < 50
    assert "test_mine.py:3" in out and 'File "clocks.py", line 13, in receive' in out and "send 1.1" in out
