"""Starts moto's S3 server for tests, on the loopback interface only."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from pyarrow import fs

from .spark_clusters import LOOPBACK, wait_for_log

REGION, KEY = "us-east-1", "testing"


@contextmanager
def s3_server(scratch: Path) -> Iterator[fs.S3FileSystem]:
    """Start the server with the bucket `logs`, point the environment at it, and yield a client. Skips without moto."""
    program = shutil.which("moto_server")
    # pyenv also has a shim for a program of another Python, which then fails.
    if not program or subprocess.run([program, "--help"], capture_output=True).returncode:
        pytest.skip("needs moto_server: pip install 'moto[s3]' flask flask-cors")
    log = scratch / "moto.log"
    with log.open("wb") as output:
        server = subprocess.Popen([program, "--host", LOOPBACK, "--port", "0"], stdout=output, stderr=output)
    try:
        endpoint = wait_for_log(log, r"Running on (http://127\.0\.0\.1:\d+)")
        variables = {
            "AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_S3": endpoint, "AWS_REGION": REGION,
            "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": KEY, "AWS_EC2_METADATA_DISABLED": "true",
            "NO_PROXY": LOOPBACK, "no_proxy": LOOPBACK,
        }  # fmt: skip
        with pytest.MonkeyPatch.context() as patch:
            for name, value in variables.items():
                patch.setenv(name, value)
            client = fs.S3FileSystem(
                access_key=KEY, secret_key=KEY, region=REGION, endpoint_override=endpoint, allow_bucket_creation=True,
                allow_delayed_open=True,  # a small file is then sent in one request
            )  # fmt: skip
            client.create_dir("logs")
            yield client
    finally:
        server.terminate()
        server.wait()


def upload(client: fs.S3FileSystem, file: Path, key: str) -> None:
    """Store a file's bytes as they are, whatever its name."""
    with client.open_output_stream(f"logs/{key}", compression=None) as stream:
        stream.write(file.read_bytes())
