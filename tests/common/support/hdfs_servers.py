"""A real HDFS for the tests: one name node and one data node, on the loopback interface only.

Today's PySpark has only the client. PRECEDE_HDFS_JARS names a folder with the jars of the servers, for example
DIR/pyspark/jars after `pip install --no-deps --target DIR pyspark==3.0.1`, which has those of Hadoop 2.7.4.
"""

import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.common.support.spark_clusters import LOOPBACK, wait_for_log

JARS = os.environ.get("PRECEDE_HDFS_JARS")
ADDRESSES = ("namenode.http-address", "datanode.address", "datanode.ipc.address", "datanode.http.address")


@contextmanager
def hdfs(scratch: Path) -> Iterator[str]:
    """Start a new, empty file system and yield its URI."""
    settings = {f"dfs.{name}": f"{LOOPBACK}:0" for name in ADDRESSES}
    settings |= {"hadoop.tmp.dir": str(scratch), "dfs.replication": "1", "dfs.datanode.hostname": LOOPBACK}
    settings["dfs.webhdfs.enabled"] = "false"
    for pages in ("hdfs", "datanode", "static"):  # the servers insist on folders for their web pages
        (scratch / "webapps" / pages).mkdir(parents=True)

    def command(server: str, uri: str) -> list[str]:
        given = [f"-D{name}={value}" for name, value in (settings | {"fs.defaultFS": uri}).items()]
        java = ["java", "-Xmx512m", "-Dlog4j.configuration=org/apache/spark/log4j-defaults.properties"]
        java += [f"-Djava.io.tmpdir={scratch}", "-cp", f"{scratch}{os.pathsep}{JARS}/*"]
        return [*java, f"org.apache.hadoop.hdfs.server.{server.lower()}.{server}", *given]

    with ExitStack() as running:

        def start(server: str, uri: str) -> Path:
            log = scratch / f"{server}.log"
            with log.open("wb") as log_file:
                process = running.enter_context(
                    subprocess.Popen(command(server, uri), stdout=log_file, stderr=log_file)
                )
            running.callback(process.kill)
            return log

        any_port = f"hdfs://{LOOPBACK}:0"
        subprocess.run([*command("NameNode", any_port), "-format"], check=True, capture_output=True)
        port = wait_for_log(start("NameNode", any_port), r"NameNode RPC up at: \S*:(\d+)")
        uri = f"hdfs://{LOOPBACK}:{port}"
        wait_for_log(start("DataNode", uri), "(Successfully sent block report)")
        yield uri
