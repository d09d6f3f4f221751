"""Installs another version of Python for a test."""

import subprocess


def install_python(version, prefix):
    """Install this version from conda-forge into a new folder, and return its interpreter."""
    create = ["micromamba", "create", "--yes", "--override-channels", "--channel", "conda-forge"]
    subprocess.run([*create, "--prefix", prefix, f"python={version}"], check=True)
    return prefix / "bin/python"
