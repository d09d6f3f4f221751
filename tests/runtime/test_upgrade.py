"""A node has one name for its algorithm, talks to the previous release, and migrates the names in older stores."""

import json
import os
import runpy
import socket
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import msgpack
import pytest

from precede.models import ks
from precede.models.rst import RST
from precede.runtime import Core, PeerRefused, StorageError
from tests.common.support.cores import Group

ROOT = Path(__file__).parents[2]
RELEASED = ROOT / "tests" / "released"
PREVIOUS_RELEASE = "f0bdf146"
MEMBER, GROUPS = ROOT / "tests" / "cases" / "runtime" / "upgraded_member.py", 7


@dataclass(frozen=True)
class Weighted(RST):
    weights: object = None
    version = 1


def weigh(names, me, **options):
    return Core(Weighted(weights=[{name: {"b": 1, "a": name} for name in names}]), me=me, processes=2, **options)


def pass_question(one, two):
    """Return what `two` delivers if `one` sends a question."""
    one.send(b"question")
    for _, frame in two.take_output().frames:
        one.receive(frame)
    for _, frame in one.take_output().frames:
        two.receive(frame)
    return [delivery.payload for delivery in two.take_output().deliveries]


@pytest.mark.parametrize("epoch", [1, 2])
class TestDicts:
    def test_their_order_is_no_part_of_the_name(self, epoch):
        one, two = weigh("bcadefghij", 1, epoch=epoch), weigh("jihgfedacb", 2, epoch=epoch)
        assert one.description == two.description and pass_question(one, two) == [b"question"]
        with pytest.raises(PeerRefused):
            two.receive(weigh("bcadefghi", 1, epoch=epoch).build_greeting(2))

    def test_a_store_opens_with_another_order_but_not_with_another_entry(self, epoch):
        stored = weigh("bca", 1, epoch=epoch, stored={}).take_output().changes
        weigh("abc", 1, epoch=epoch, stored=stored)
        with pytest.raises(StorageError, match="the stored state is that of"):
            weigh("ab", 1, epoch=epoch, stored=stored)


def read_cores(release):
    return json.loads((RELEASED / release / "runtime-cores.json").read_text())


@pytest.mark.parametrize("release", ["0.7-39dc329b", "0.9-adc1aefa"])
def test_a_frame_of_an_old_release_is_refused(release):
    _, receiver, frame = read_cores(release)["ks"]["frames"][0]
    with pytest.raises(PeerRefused, match=r"^a peer runs a release before precede 0\.15: stop all members, upgrade"):
        Core("ks", me=receiver, processes=3).receive(bytes.fromhex(frame))


class TestMigration:
    def read_store(self, release):
        """Return the user's model of a release's samples, and the records of its process 3."""
        ((name, sample),) = (each for each in read_cores(release).items() if ".py:" in each[0])
        return f"{RELEASED}/inputs/{name}", {key: bytes.fromhex(text) for key, text in sample["records"]["3"].items()}

    def edit(self, model, folder):
        file, _, name = model.rpartition(":")
        (folder / "edited.py").write_text(Path(file).read_text() + f"\n{name}.SLACK = 1\n")
        return f"{folder / 'edited.py'}:{name}"

    def test_a_store_of_0_7_gets_the_digest_of_today_with_one_warning(self, caplog, tmp_path):
        model, stored = self.read_store("0.7-39dc329b")
        old_description = msgpack.unpackb(stored["node"])["description"]
        stored |= Core(model, me=3, processes=3, stored=stored).take_output().changes
        core = Core(model, me=3, processes=3, stored=stored)
        assert core.description == Core(model, me=3, processes=3).description != old_description
        assert caplog.text.count("does not show whether the model's code has been edited") == 1
        with pytest.raises(StorageError, match="Restore the model's code"):
            Core(self.edit(model, tmp_path), me=3, processes=3, stored=stored)

    @pytest.mark.parametrize("release", ["0.9-adc1aefa", "0.15-a2890072"])
    def test_a_later_store_refuses_an_edited_model(self, release, tmp_path):
        model, stored = self.read_store(release)
        with pytest.raises(StorageError, match="Restore the model's code"):
            Core(self.edit(model, tmp_path), me=3, processes=3, stored=stored)

    @pytest.mark.parametrize(
        ("name", "opens"),
        [
            ("Mine() with code", True),
            ("Mine(K=2) with code", False),
            ("Other() with code", False),
            ("Mine() version", False),
        ],
    )
    def test_a_store_of_0_7_does_not_depend_on_built_in_code(self, name, opens, monkeypatch):
        stored = {key: bytes.fromhex(text) for key, text in read_cores("0.7-39dc329b")["ks"]["records"]["3"].items()}
        digest = json.loads((RELEASED / "0.7-39dc329b" / "model-code.json").read_text())["subclasses"]["ks"]
        record = msgpack.unpackb(stored["node"])
        fields = {key: record[key] for key in ("version", "me", "instances", "counters", "links", "marks")}
        stored["node"] = msgpack.packb(fields | {"description": f"{name} {digest} for 3 processes"})
        monkeypatch.setattr(ks.KS, "title", "another title")
        model = type("Mine", (ks.KS,), {"__module__": "nowhere"})
        if opens:
            assert len(Core(model, me=3, processes=3, stored=stored).waiting()) == 1
        else:
            with pytest.raises(StorageError, match="the stored state is that of"):
                Core(model, me=3, processes=3, stored=stored)

    def test_records_of_version_4_deliver_the_question_before_the_answer(self):
        sample, group = json.loads((RELEASED / "runtime-4.json").read_text()), Group("ks", durable=True)
        for process in group.members:
            group.disks[process] = {key: bytes.fromhex(text) for key, text in sample[str(process)].items()}
            group.start(process)
        group.run_until_quiet()
        assert [each[:2] for each in group.deliveries[3]] == [(1, 1), (2, 1)]


class Members:
    """Three processes, each a member of all groups of `MEMBER`."""

    def __init__(self, folder):
        self.folder, self.processes, self.starts = folder, {}, 0
        with ExitStack() as stack:
            sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(3 * GROUPS)]
            self.ports = [[each.getsockname()[1] for each in sockets[group::GROUPS]] for group in range(GROUPS)]

    def start(self, me, options, sources=""):
        self.starts += 1
        variables = os.environ | {"PYTHONHASHSEED": str(self.starts), "PYTHONPATH": str(sources)}
        flags = ["-S"] if sources else []  # or else the editable installation would come first
        command = [sys.executable, *flags, MEMBER, *map(json.dumps, (me, self.ports, options))]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.processes[me] = subprocess.Popen(command, cwd=self.folder, env=variables, **pipes)

    def stop(self, me):
        process = self.processes.pop(me)
        process.communicate(timeout=60)
        return process.returncode

    def ask(self, commands):
        """Give each of some members a command, and return their answers."""
        for me, command in commands.items():
            print(command, file=self.processes[me].stdin, flush=True)
        return {me: json.loads(self.processes[me].stdout.readline()) for me in commands}

    def exchange(self, text, restarted=None, options=None):
        """Let all send and read. The others send while one member is `restarted` under this release."""
        sends = {me: f"send {text}-{me}" for me in (1, 2, 3)}
        if restarted:
            assert self.stop(restarted) == 0
            self.ask({me: sends.pop(me) for me in self.processes})
            self.start(restarted, options)
        self.ask(sends)
        expected = {me: [[f"{text}-{peer}" for peer in (1, 2, 3) if peer != me]] * GROUPS for me in (1, 2, 3)}
        assert self.ask(dict.fromkeys((1, 2, 3), "read 2")) == expected


@pytest.mark.external
@pytest.mark.release_only
@pytest.mark.parametrize("options", [{}, {"secret": "sixteen bytes or more"}], ids=["defaults", "secret"])
def test_a_group_is_upgraded_from_the_previous_release_one_node_at_a_time(options, tmp_path):
    sources, members = tmp_path / "sources", Members(tmp_path)
    runpy.run_path(str(ROOT / ".ci" / "compare_answers.py"))["install_sources"](PREVIOUS_RELEASE, sources)
    (sources / "msgpack").symlink_to(msgpack.__path__[0])
    try:
        for me in (1, 2, 3):
            members.start(me, options, sources)
        members.exchange("before")
        for me in (1, 2, 3):
            members.exchange(f"round-{me}", restarted=me, options=options)
            if me == 1:  # from here on, frames are in envelopes
                assert members.ask(dict.fromkeys((1, 2, 3), "change 2"))[me] == [2] * GROUPS
    finally:
        for me in list(members.processes):
            members.stop(me)
