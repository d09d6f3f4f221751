"""Keeps an archive of TLC's loaded classes in precede's cache, from which Java starts TLC a third faster.

One check starts TLC several times. The archive is Java's own feature (JEP 350, since Java 13). Java checks that it
fits the jar, and starts in the usual way if it does not.
"""

import hashlib
import os
import stat
from contextlib import suppress
from pathlib import Path

from precede.checker.support.errors import VIOLATED, EnvironmentProblem
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import NO_STATISTICS_HOST, Jar
from precede.checker.support.java_choice import select_java
from precede.checker.support.portable import find_cache_folder
from precede.checker.support.subprocesses import TimeoutExpired, run_process

OLDEST_JAVA = 13
KEPT_ARCHIVES = 3
"""Each takes about 10 MB."""
SECONDS = 60
DIGEST_LENGTH = 16
OPTION_VARIABLES = ("JDK_JAVA_OPTIONS", "JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS")
"""An archive that was made with their options might not fit a start without them."""
START_OPTIONS = ("-Xlog:cds*=off", "-XX:CompileThresholdScaling=10", "-Djfr.unsupported.vm=true")
"""Java compiles no code that only the start uses, and does not set up its Flight Recorder for TLC's events."""
MODULE = r"""---- MODULE Start ----
EXTENDS Integers, Sequences, FiniteSets, TLC
VARIABLE s
Init == s = <<>>
Next == \E n \in 1..2 : s' = Append(s, [n |-> {n}, f |-> [k \in {"a"} |-> Cardinality({k})]]) /\ PrintT(s)
Short == Len(s) < 2
====
"""
CONFIGURATION = "INIT Init NEXT Next INVARIANT Short"


def provide_archive(jar: Jar) -> list[str]:
    """Return Java's options for the archive; none if it cannot be had. The first call takes a few seconds to make it.

    The archive serves a class path that begins with the jar. Raises EnvironmentProblem if there is no Java.
    """
    java, folder = select_java(jar.java_need), find_cache_folder("classes")
    if folder is None or not jar.has_tlc or (java.version or 0) < OLDEST_JAVA:
        return []
    with suppress(OSError, EnvironmentProblem):
        files = [(os.path.realpath(file), os.path.getmtime(file)) for file in (java.command, jar.path)]
        archive = folder / f"{hashlib.sha256(ascii((files, java.version)).encode()).hexdigest()[:DIGEST_LENGTH]}.jsa"
        if not archive.exists():
            folder.mkdir(parents=True, exist_ok=True)
            earlier = [file for file in folder.glob("*.jsa") if file.stat().st_size]
            for old in sorted(earlier, key=os.path.getmtime, reverse=True)[KEPT_ARCHIVES - 1 :]:
                old.chmod(stat.S_IWUSR)  # Java makes it read-only, and Windows then refuses to delete it
                old.unlink()
            with temporary_folder("partial-", parent=folder) as partial:
                _record_classes(java.command, jar.path, Path(partial)).replace(archive)
        if archive.stat().st_size:
            return [f"-XX:SharedArchiveFile={archive.absolute()}", *START_OPTIONS]
    return []


def _record_classes(java: str, jar: Path, folder: Path) -> Path:
    """Let TLC check a small module, and return the archive of that run; an empty file if this Java cannot make one."""
    (folder / "Start.tla").write_text(MODULE, encoding="utf-8")
    (folder / "Start.cfg").write_text(CONFIGURATION, encoding="utf-8")
    archive = folder / "classes.jsa"
    options = [f"-XX:ArchiveClassesAtExit={archive.name}", "-XX:TieredStopAtLevel=1", "-XX:+UseParallelGC"]
    command = [java, *options, "-Djava.io.tmpdir=.", NO_STATISTICS_HOST, "-cp", str(jar), "tlc2.TLC", "-tool", "Start"]
    variables = {name: value for name, value in os.environ.items() if name not in OPTION_VARIABLES}
    with suppress(TimeoutExpired):
        ended = run_process(command, SECONDS, cwd=folder, env=variables)
        if ended.returncode == VIOLATED and archive.exists():
            return archive
    (empty := folder / "empty").touch()
    return empty
