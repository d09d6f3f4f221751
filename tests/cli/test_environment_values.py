"""Values from the environment stay out of explanations, traces, pages and exports."""

import base64
import json
import shlex
import sys
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.support.environment import Command, hide_environment

KEY = "FAKE-k\u00e9y-'0123'"
LONG_KEY = "FAKE" + "0123456789" * 40
PYTHON = shlex.quote(sys.executable)
MODEL = """\
import os
from precede.models import Model, Packet, Step
KEY = os.environ["SIGNING_KEY"]

class Signed(Model):
    load = "broadcast"
    def start(self, me, processes):
        return {KEY: [KEY.encode()], "sent": 0}
    def send(self, state, message):
        key = KEY.encode()
        print("signing with", KEY)
        return Step(state, [Packet(message.sender, d, message, (key, "Bearer " + KEY)) for d in message.dests])
    def receive(self, state, packet):
        if packet.control[1].endswith(KEY):
            BODY
"""
PROGRAM = """\
import json, os, sys
token = os.environ["API_TOKEN"]
for event in map(json.loads, sys.stdin):
    assert event["type"] != "receive" or not sys.argv[1:], token
    packets = [{"to": to, "body": {"text": event["message"], "token": token}} for to in event.get("to", ())]
    delivered = [event["body"]["text"]] if event["type"] == "receive" else []
    print(json.dumps({"packets": packets, "delivered": delivered, "state": {token: token}}), flush=True)
"""
REPLICA = """\
import os

class Register:
    operations = ("write",)
    def __init__(self, me):
        self.value = None
    def write(self, value):
        self.value = [value, os.environ["SIGNING_KEY"]]
        return self.value
    def receive(self, update):
        self.value = update
    def view(self):
        return self.value
"""


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def assert_hidden(capsys, name):
    out, err = capsys.readouterr()
    texts = {"the terminal": out + "".join(line for line in err.splitlines() if not line.startswith("signing with"))}
    texts |= {file.name: file.read_text() for file in Path().iterdir() if file.is_file()}
    assert [where for where, text in texts.items() if "FAKE" in text] == []
    assert f"${name}" in texts["t.json"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "code", "key"),
    [
        ("return Step(state, delivered=[packet.message])", 12, KEY),
        ("return Step(state, delivered=[packet.message])", 12, LONG_KEY),
        ("raise KeyError(KEY)", 75, KEY),
        ("return Step(state, delivered=[KEY])", 75, KEY),
        ("return KEY", 75, LONG_KEY),
    ],
    ids=["violated", "long", "raises", "delivers it", "returns it"],
)
def test_a_key_of_a_model_is_shown_by_its_name(body, code, key, monkeypatch, capsys):
    monkeypatch.setenv("SIGNING_KEY", key)
    Path("signed.py").write_text(MODEL.replace("BODY", body))
    assert run(["check", "signed.py", "--sends", "2", "--trace", "t.json", "--json", "r.json", "-v"]) == code
    for line in ("html -o t.html", "export -o t.py", "export --to itf -o t.itf.json", "show --step 1"):
        command, *options = line.split()
        assert run(["trace", command, "t.json", *options, *["--model", "signed.py"] * ("itf" not in line)]) == 0
    assert run(["trace", "replay", "t.json", "--model", "signed.py"]) == 0
    assert_hidden(capsys, "SIGNING_KEY")


@pytest.mark.slow
@pytest.mark.parametrize(("argument", "code"), [("", 12), (" fails", 75)])
def test_a_replay_takes_the_token_of_a_program_from_the_environment(argument, code, monkeypatch, capsys):
    Path("node.py").write_text(PROGRAM)
    command = f"env API_TOKEN=FAKE-token {PYTHON} node.py{argument}"
    assert run(["check", "--program", command, "--sends", "2", "--trace", "t.json", "--json", "r.json"]) == code
    shown = json.loads(Path("t.json").read_text())["program"]["command"]
    assert shown == command.replace("FAKE-token", "$API_TOKEN")
    assert run(["trace", "html", "t.json", "-o", "t.html"]) == 0
    assert run(["trace", "replay", "t.json", "--program", shown]) == 2
    monkeypatch.setenv("API_TOKEN", "FAKE-other")
    assert run(["trace", "replay", "t.json", "--program", shown]) == 0
    assert_hidden(capsys, "API_TOKEN")


@pytest.mark.slow
def test_a_key_in_the_view_of_a_replica_is_shown_by_its_name(monkeypatch, capsys):
    monkeypatch.setenv("SIGNING_KEY", KEY)
    Path("register.py").write_text(REPLICA)
    assert run(["check", "--replica", "register.py", "--sends", "2", "--trace", "t.json", "--json", "r.json"]) == 12
    for line in ("replay t.json --model register.py", "export t.json -o t.py", "html t.json -o t.html"):
        assert run(["trace", *line.split()]) == 0
    assert_hidden(capsys, "SIGNING_KEY")


def test_short_values_parts_of_words_and_paths_stay(monkeypatch, tmp_path):
    (home := tmp_path / "home" / "runner").mkdir(parents=True)
    for name, value in {"LEVEL": "1", "MODE": "debug", "WHO": "runner", "WHERE": str(tmp_path)}.items():
        monkeypatch.setenv(name, value)
    text = f"1 debug runners ({home}, line 3)"
    assert hide_environment(f"{text} runner") == f"{text} $WHO"


def test_a_decoded_key_and_the_password_of_a_url_are_hidden(monkeypatch):
    raw = bytes(range(120, 136))
    for value, shown in (raw.hex(), raw), (base64.b64encode(raw).decode(), raw), ("db://me:FAKE-pw@db/1", b"FAKE-pw"):
        monkeypatch.setenv("SIGNING_KEY", value)
        assert hide_environment(repr(shown)) == "b'$SIGNING_KEY'"


@pytest.mark.parametrize(
    ("given", "shown"),
    [
        ("env A=1 first_token='FAKE one' node 'a b.js'", "env A=1 first_token=$first_token node 'a b.js'"),
        ("docker run -e SECOND=FAKE-two image", "docker run -e SECOND=$SECOND image"),
        ("sh -c 'THIRD=FAKE-three node a.js'", "sh -c 'THIRD=$THIRD node a.js'"),
        ("node  a.js mode=causal '$unset'", "node  a.js mode=causal '$unset'"),
    ],
)
def test_a_command_is_shown_without_its_values_and_run_with_them(given, shown):
    command = Command.parse(given)
    assert (command, command.words) == (shown, shlex.split(given))
