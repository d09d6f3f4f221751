"""A fixture that replaces `java` with a shell script, so that tests of the TLC runner need no JVM."""

import os

import pytest


@pytest.fixture
def java(tmp_path, monkeypatch):
    """Return a function that puts a fake `java` on the PATH. It prints `text`, then runs the shell commands `then`."""

    def install(text: str = "", then: str = "exit 0") -> None:
        (tmp_path / "text").write_text(text)
        script = tmp_path / "java"
        script.write_text(f"#!/bin/sh\ncat '{tmp_path}/text'\n{then}\n")
        script.chmod(0o755)

    monkeypatch.delenv("JAVA_HOME", raising=False)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("TLA2TOOLS_JAR", str(tmp_path / "tla2tools.jar"))
    (tmp_path / "tla2tools.jar").write_bytes(b"")
    return install
