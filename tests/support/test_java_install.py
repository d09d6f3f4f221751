"""Installing Java: from a mirror on this machine, whose OpenJDK is a script, and once from conda-forge."""

import hashlib
import io
import json
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

import precede
from precede.checker.core.bounds import Bounds
from precede.checker.output import demo
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import find_java
from precede.checker.support.java_install import CHANNEL_VARIABLE, install_java
from precede.checker.support.portable import lock_file
from precede.checker.support.progress import ProgressLine
from tests.common.support.java import write_fake_java
from tests.common.support.platforms import SIGKILL, needs_posix
from tests.common.support.terminal import run_in_terminal

pytestmark = [needs_posix, pytest.mark.external]

CASES = Path(__file__).parents[1] / "cases/setup"
PRECEDE = [sys.executable, "-m", "precede"]
RECORD = {"name": "openjdk", "version": "21.0.1", "build": "0", "build_number": 0, "depends": [], "subdir": "noarch"}
PACKAGE, JAVA = "openjdk-21.0.1-0.tar.bz2", "lib/jvm/bin/java"
OPENSSL = shutil.which("openssl")
TOOLS_OF_SPARK = ("bash", "dirname", "env", "grep", "ps", "sed", "uname", "rm", "chmod", "ls", "getconf", "id")


class Mirror(ThreadingHTTPServer):
    """A channel with one package, which it sends once `may_send` is set."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests, self.is_asked, self.may_send = [], threading.Event(), threading.Event()
        self.busy = set()  # the files whose next request gets a 503
        self.may_send.set()
        self.publish("echo 'the new version \"21.0.1\"'")

    def publish(self, commands):
        paths = {"paths_version": 1, "paths": [{"_path": JAVA, "path_type": "hardlink"}]}
        files = {"info/index.json": json.dumps(RECORD), "info/paths.json": json.dumps(paths)}
        with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w:bz2") as archive:
            for name, text in (files | {JAVA: f"#!/bin/sh\n{commands}\n"}).items():
                entry = tarfile.TarInfo(name)
                entry.size, entry.mode = len(text), 0o755
                archive.addfile(entry, io.BytesIO(text.encode()))
        content = buffer.getvalue()
        record = RECORD | {"size": len(content), "sha256": hashlib.sha256(content).hexdigest()}
        self.files = {PACKAGE: content, "repodata.json": json.dumps({"packages": {PACKAGE: record}}).encode()}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.path.removeprefix("/mirror/noarch/")
        self.server.requests.append(name)
        if name in self.server.busy:
            self.server.busy.remove(name)
            return self.send_error(503)
        if name == PACKAGE:
            self.server.is_asked.set()
            self.server.may_send.wait()
        with suppress(OSError):  # the client may have been killed
            self.do_HEAD()
            self.wfile.write(self.server.files.get(name, b""))

    def do_HEAD(self):
        content = self.server.files.get(self.path.removeprefix("/mirror/noarch/"), b"")
        self.send_response_only(200 if content else 404)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()


@pytest.fixture
def cache(tmp_path, monkeypatch):
    """The folder for Java in an empty cache, on a machine that has only basic tools."""
    (tools := tmp_path / "bin").mkdir()
    for tool in filter(None, map(shutil.which, TOOLS_OF_SPARK)):
        (tools / Path(tool).name).symlink_to(tool)
    monkeypatch.setenv("PATH", str(tools))
    monkeypatch.delenv("JAVA_HOME", raising=False)
    monkeypatch.setenv("PRECEDE_CACHE_DIR", str(tmp_path / "my cache"))
    monkeypatch.chdir(tmp_path)
    return tmp_path / "my cache/java"


@pytest.fixture
def mirror(cache, monkeypatch):
    with Mirror() as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        monkeypatch.setenv(CHANNEL_VARIABLE, f"http://ann:secret@127.0.0.1:{server.server_port}/mirror")
        yield server
        server.may_send.set()
        server.shutdown()
        thread.join()


@pytest.fixture
def small_demo(monkeypatch):
    for name in ("CHECK_BOUNDS", "TLC_BOUNDS"):
        monkeypatch.setattr(demo, name, Bounds(processes=3, sends=2))
    monkeypatch.setattr(demo, "MODELS", ("rst",))
    monkeypatch.setattr(demo, "STATES_ON_PAGE", 1)


def test_concurrent_installations_download_once_and_replace_a_damaged_java(mirror, cache):
    install_java(ProgressLine())
    (cache / "21" / JAVA).unlink()
    mirror.requests.clear()
    with ThreadPoolExecutor() as pool:
        list(pool.map(install_java, [ProgressLine()] * 3))
    assert mirror.requests.count(PACKAGE) == 1 and sorted(os.listdir(cache)) == ["21", "lock"]
    assert find_java() == str(cache / "21" / JAVA)


@pytest.mark.parametrize("name", ["21", "21/bin/java", "21/conda-meta/history"])
def test_files_that_precede_did_not_install_are_kept(mirror, cache, name):
    (cache / name).parent.mkdir(parents=True)
    (cache / name).write_text("mine")
    with pytest.raises(EnvironmentProblem, match="21 exists, and precede did not install it; move it"):
        install_java(ProgressLine())
    assert (cache / name).read_text() == "mine" and not mirror.requests
    (cache / "21").rename(cache / "partial")
    install_java(ProgressLine())
    assert sorted(os.listdir(cache)) == ["21", "lock", "partial"]


@pytest.mark.parametrize(("number", "left"), [(signal.SIGINT, ["lock"]), (SIGKILL, ["lock", "precede-partial"])])
def test_an_interrupted_installation_leaves_no_java_and_can_be_repeated(mirror, cache, number, left):
    mirror.may_send.clear()
    with subprocess.Popen([*PRECEDE, "demo", "--install-java"], stderr=subprocess.PIPE, text=True) as command:
        assert mirror.is_asked.wait(120)
        command.send_signal(number)
        assert command.communicate()[1].splitlines()[0].endswith(f"MB on disk) into {cache}")
    assert sorted(os.listdir(cache)) == left
    mirror.may_send.set()
    install_java(ProgressLine())
    assert sorted(os.listdir(cache)) == ["21", "lock"]


UNGUARDED_INSTALLATION = """
from precede.checker.support import java_install, progress, subprocesses
subprocesses.GUARD_COMMAND = ("/bin/sh", "-c", ":")
java_install.install_java(progress.ProgressLine())
"""


def test_a_download_that_outlives_its_command_keeps_the_next_one_waiting(mirror, cache):
    mirror.may_send.clear()
    with subprocess.Popen([sys.executable, "-c", UNGUARDED_INSTALLATION]) as command:
        assert mirror.is_asked.wait(120)
        command.kill()
    with (cache / "lock").open("ab") as lock, pytest.raises(BlockingIOError):
        lock_file(lock.fileno())
    mirror.may_send.set()
    install_java(ProgressLine())
    assert sorted(os.listdir(cache)) == ["21", "lock"]


def test_a_java_that_does_not_start_or_has_another_digest_is_not_installed(mirror, cache):
    working = mirror.files[PACKAGE]
    mirror.publish("exit 1")
    with pytest.raises(EnvironmentProblem, match="does not start on this system"):
        install_java(ProgressLine())
    mirror.files[PACKAGE] = working
    with pytest.raises(EnvironmentProblem, match="the download failed"):
        install_java(ProgressLine())
    assert os.listdir(cache) == ["lock"]


def test_a_busy_mirror_is_asked_again(mirror, cache):
    mirror.busy = {"repodata_shards.msgpack.zst", "repodata.json", PACKAGE}
    install_java(ProgressLine())
    assert not mirror.busy and find_java() == str(cache / "21" / JAVA)


@pytest.mark.skipif(not OPENSSL, reason="needs openssl")
def test_a_mirror_with_its_own_authority_gets_advice_that_works(mirror, cache, monkeypatch):
    signed = "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    for name, options in (("ca", ""), ("mirror", signed)):
        request = f"req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem {options}"
        subprocess.run([OPENSSL, *request.split()], check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("mirror.pem", "mirror.key")
    mirror.socket = context.wrap_socket(mirror.socket, server_side=True)
    monkeypatch.setenv(CHANNEL_VARIABLE, f"https://127.0.0.1:{mirror.server_port}/mirror")
    with pytest.raises(EnvironmentProblem, match="set SSL_CERT_FILE to"):
        install_java(ProgressLine())
    monkeypatch.setenv("SSL_CERT_FILE", os.path.abspath("ca.pem"))
    install_java(ProgressLine())
    assert find_java() == str(cache / "21" / JAVA)


def test_without_a_network_the_demo_says_so_and_does_the_rest(mirror, small_demo, capsys):
    mirror.shutdown()
    mirror.server_close()
    result = precede.demo(install_java=True)
    _, failure = capsys.readouterr().err.splitlines()
    assert "Java was not installed" in failure and "needs the network" in failure and "secret" not in failure
    assert result.exit_code == 0 and result.trace and "Skipped the comparison with TLC" in str(result)


@pytest.mark.parametrize(("flag", "version", "downloads"), [(False, "7", 0), (True, "17", 0), (True, "11", 1)])
def test_the_demo_downloads_only_with_the_flag_and_if_no_java_suits(mirror, small_demo, flag, version, downloads):
    write_fake_java(Path("bin/java"), version=version)
    precede.demo(install_java=flag)
    assert (mirror.requests.count(PACKAGE), bool(mirror.requests)) == (downloads, bool(downloads))


def test_a_command_installs_java_only_after_a_yes_on_a_terminal_and_then_goes_on(mirror):
    command = [*PRECEDE, "tlc", "--drop-in", "-help"]
    piped = subprocess.run(command, input="y\n", capture_output=True, text=True)
    assert (piped.returncode, piped.stderr.count("\n"), mirror.requests) == (153, 1, [])
    code, screen = run_in_terminal(command, "\n")
    assert (code, screen.count("[y/N]"), mirror.requests) == (153, 1, [])
    code, screen = run_in_terminal(command, "y\n")
    assert code == 0 and "looking up the packages" in screen and "the new version" in screen


@pytest.mark.release_only
def test_the_real_java_runs_the_demo_tlc_and_spark(cache):
    shutil.copytree(CASES, ".", dirs_exist_ok=True)
    for arguments, code, text in (
        ("tlc Purse.tla --invariant Solvent", 153, "`precede demo --install-java` installs one"),
        ("demo --install-java --json demo.json", 0, "Java 21 is installed"),
        ("tlc Purse.tla --invariant Solvent", 12, "`coins` is -1"),
        ("audit chat.log --master local[1]", 12, "violated"),
    ):
        ended = subprocess.run([*PRECEDE, *arguments.split()], capture_output=True, text=True)
        assert ended.returncode == code and text in ended.stdout + ended.stderr, ended
    assert {row["equal"] for row in json.loads(Path("demo.json").read_text())["comparison"]} == {True}
    shutil.rmtree(cache)
    with pytest.raises(EnvironmentProblem, match="no Java was found"):
        find_java()
