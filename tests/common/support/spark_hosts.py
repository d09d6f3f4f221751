"""A standalone Spark cluster of four hosts on this Linux machine: `master`, the workers `w1` and `w2`, and `driver`.

Each host has namespaces of its own for the network, the mounts, the host name and the processes. So it has its own
/tmp and home, and ends with its first process. The bridge has a namespace too, and no host has a route to anywhere
else. All hosts see `SHARED`. The workers run as the user nobody, and see neither precede nor the driver's Python.
"""

import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import psutil
import pyspark

from precede.checker.support.java import find_java
from precede.checker.support.native.kernels import CACHE
from tests.common.support.spark_clusters import wait_for_log

ROOT, PACKAGES = Path(__file__).parents[3], Path(pyspark.__file__).parents[1]
ADDRESSES = {"master": "10.77.0.1", "w1": "10.77.0.11", "w2": "10.77.0.12", "driver": "10.77.0.20"}
WORKERS = ("w1", "w2")
MASTER, HOME, SHARED, SPARK = "spark://master:7077", "/mnt/home", "/mnt/shared", "/mnt/packages/pyspark"
SQL_PACKAGES = ("numpy", "pandas", "pyarrow", "dateutil", "pytz", "tzdata", "six")
PYTHON_WITHOUT_LLVM = "/mnt/pythons/minimal/bin/python3"
QUICK_JAVA = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
UNSHARE = ["unshare", "--net", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child"]
AS_NOBODY = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]


def can_make_hosts() -> bool:
    """Whether this user may make namespaces with a bridge and mounts, and has the programs for it."""
    if sys.platform != "linux" or os.getuid() or not all(map(shutil.which, ("ip", "unshare", "nsenter", "setpriv"))):
        return False
    trial = "ip link add br0 type bridge && ip link add one type veth peer name two && mount -t tmpfs none /mnt"
    return subprocess.run([*UNSHARE, "sh", "-c", trial], capture_output=True, timeout=60).returncode == 0


class Hosts:
    """The running hosts, whose files are below `top`."""

    def __init__(self, top: Path, cleanup: ExitStack) -> None:
        self.top, self.shared, self._cleanup = top, top / "shared", cleanup
        self._first_processes: dict[str, psutil.Process] = {}

    def home(self, host: str) -> Path:
        """Return the folder that a host sees as `HOME`."""
        return self.top / host / "home"

    def start(self, host: str, *command: str, **options) -> subprocess.Popen:
        """Start a command on a host, in its home. `options` are those of Popen."""
        python = Path(sys.executable).parent if host == "driver" else "/mnt/pythons/usual/bin"
        variables = {
            "HOME": HOME, "LANG": "C.UTF-8", "PATH": f"{python}:{Path(find_java()).parent}:/usr/bin:/bin",
            "SPARK_HOME": SPARK, "SPARK_SCALA_VERSION": "2.13", "SPARK_DAEMON_JAVA_OPTS": QUICK_JAVA,
        }  # fmt: skip
        enter = ["nsenter", "--target", str(self._first_processes[host].pid), "--net", "--mount", "--uts", "--pid"]
        environment = ["env", "-i", "-C", HOME, *(f"{name}={value}" for name, value in variables.items())]
        return subprocess.Popen([*enter, *environment, *command], text=True, **options)

    def power_off(self, host: str) -> None:
        """Kill the first process of a host, upon which Linux kills all others."""
        if process := self._first_processes.pop(host, None):
            process.kill()

    def boot(self, host: str, commands: list[list[object]]) -> None:
        """Make the namespaces of a host, and run commands in them. The host also ends if this process is killed."""
        script = "".join(f"{shlex.join(map(str, command))}\n" for command in commands) + "echo up; exec cat"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        holder = self._cleanup.enter_context(subprocess.Popen([*UNSHARE, "sh", "-ec", script], **pipes))
        assert holder.stdout.readline() == b"up\n"
        [self._first_processes[host]] = psutil.Process(holder.pid).children()
        self._cleanup.callback(self.power_off, host)

    def connect(self, host: str) -> None:
        """Join a host to the bridge."""
        pid = self._first_processes[host].pid
        self._ip("switch", f"link add {host}-port type veth peer name eth0 netns {pid}")
        self._ip("switch", f"link set {host}-port master br0 up")
        for command in (f"address add {ADDRESSES[host]}/24 dev eth0", "link set eth0 up", "link set lo up"):
            self._ip(host, command)

    def _ip(self, host: str, command: str) -> None:
        enter = ["nsenter", "--target", str(self._first_processes[host].pid), "--net"]
        subprocess.run([*enter, "ip", *command.split()], check=True)

    def start_daemon(self, host: str, name: str, *arguments: str) -> Path:
        """Start a class of Spark as the user nobody, and return its log."""
        command = [*AS_NOBODY, "bash", f"{SPARK}/bin/spark-class", f"org.apache.spark.deploy.{name}", *arguments]
        with (log := self.top / host / "daemon.log").open("w") as output:
            daemon = self.start(host, *command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self._cleanup.enter_context(daemon)
        self._cleanup.callback(self.power_off, host)
        return log


@contextmanager
def start_hosts(top: Path) -> Iterator[Hosts]:
    """Provide the hosts, once both workers have registered."""
    (top / "shared").mkdir()
    (top / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{ip} {host}\n" for host, ip in ADDRESSES.items()))
    _make_python(top / "pythons" / "minimal", SQL_PACKAGES)
    usual = _make_python(top / "pythons" / "usual", (*SQL_PACKAGES, "llvmlite"))
    (usual / "precede").mkdir()
    (usual / "precede" / "__init__.py").write_text("IS_ANOTHER = True\n")
    with ExitStack() as cleanup:
        hosts = Hosts(top, cleanup)
        hosts.boot("switch", [["ip", "link", "add", "br0", "up", "type", "bridge"]])
        for host in ADDRESSES:
            _make_disk(top / host)
            hosts.boot(host, [["hostname", host], *_list_mounts(top, host)])
            hosts.connect(host)
        wait_for_log(hosts.start_daemon("master", "master.Master", "--host", "master"), "(Starting Spark master)")
        resources = ["--cores", "2", "--memory", "2g", "--work-dir", "/tmp/work"]
        for log in [hosts.start_daemon(host, "worker.Worker", MASTER, *resources) for host in WORKERS]:
            wait_for_log(log, "(Successfully registered with master)")
        yield hosts


def _make_python(folder: Path, packages: tuple[str, ...]) -> Path:
    """Make a virtual environment with only these packages, and return their folder."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    for link in (folder / "bin").glob("python*"):  # they lead through the driver's environment
        link.unlink()
        link.symlink_to(Path(sys.executable).resolve())
    [site] = folder.glob("lib/python*/site-packages")
    for entry in (entry for package in packages for entry in PACKAGES.glob(f"{package}*")):
        (site / entry.name).symlink_to(f"/mnt/packages/{entry.name}")
    return site


def _make_disk(disk: Path) -> None:
    """Make the /tmp and the home of a host. A copy of the cached kernels saves their compilation."""
    kernels = disk / "home" / ".cache" / "precede" / "kernels"
    shutil.copytree(CACHE.writable_folder, kernels)
    (disk / "tmp").mkdir()
    for folder in (disk / "tmp", kernels):
        folder.chmod(0o1777)


def _list_mounts(top: Path, host: str) -> Iterator[list[object]]:
    """Yield the commands that give a host its view of the files."""
    own = {HOME: top / host / "home", "/mnt/tmp": top / host / "tmp", SHARED: top / "shared"}
    programs = [Path(sys.base_prefix), Path(find_java()).resolve().parents[1]]
    if host == "driver":
        programs += [ROOT, Path(sys.prefix), PACKAGES]
    kept = {f"/mnt/kept/{number}": folder for number, folder in enumerate(programs)}
    read_only = kept | {"/mnt/packages": PACKAGES, "/mnt/pythons": top / "pythons"}
    yield ["mount", "--bind", top / "hosts", "/etc/hosts"]
    yield ["mount", "-t", "tmpfs", "none", "/mnt"]
    for target, source in (own | read_only).items():
        yield ["mount", "--mkdir", "--bind", "-o", "rw" if target in own else "ro", source, target]
    for hidden in sorted({sys.prefix, str(ROOT), str(Path.home())} - {sys.base_prefix}, reverse=True):
        yield ["mount", "-t", "tmpfs", "none", hidden]
    yield ["mount", "--bind", "/mnt/tmp", "/tmp"]
    for source, target in kept.items():
        yield ["mount", "--mkdir", "--bind", "-o", "ro", source, target]
