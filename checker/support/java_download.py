"""The child process of `java_install`, which downloads and unpacks OpenJDK with py-rattler.

Its arguments are a temporary folder, and the folder to which Java will be moved. It prints lines of progress, and the
cause of a failure as the last line of standard error.
"""

import asyncio
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from .dependencies import explain_missing_package
from .java_choice import INSTALLED_VERSION
from .java_install import CHANNEL_VARIABLE
from .progress import REFRESH_SECONDS

STALL_SECONDS = 180
"""The time without any progress after which the download is given up."""


class _Download:
    """One download, and its `status` as a line of progress."""

    def __init__(self) -> None:
        self.status = "looking up the packages of Java"

    async def fetch(self, partial: Path, folder: Path) -> None:
        from rattler import Client, Gateway, VirtualPackage, install, solve
        from rattler.install import InstallerReporter
        from rattler.networking import RetryMiddleware

        client = Client([RetryMiddleware()])
        records = await solve(
            [os.environ.get(CHANNEL_VARIABLE) or "conda-forge"],
            [f"openjdk {INSTALLED_VERSION}.*"],
            gateway=Gateway(cache_dir=partial / "index", client=client),
            virtual_packages=VirtualPackage.detect(),
        )
        size = sum(record.size or 0 for record in records)
        received = dict.fromkeys(range(len(records)), 0)
        download = self

        class Reporter(InstallerReporter):
            """Passes the number of a package from each callback to the next, and adds up the bytes."""

            def on_populate_cache_start(self, operation: int, package_name: str) -> int:
                return operation

            def on_download_start(self, cache_entry: int) -> int:
                return cache_entry

            def on_download_progress(self, download_idx: int, progress: int, total: int | None) -> None:
                received[download_idx] = progress
                download.status = f"installing Java: {sum(received.values()) / 1e6:.1f} of {size / 1e6:.1f} MB"

        await install(
            records,
            target_prefix=partial / folder.name,
            alternative_target_prefix=folder,
            cache_dir=partial / "packages",
            client=client,
            execute_link_scripts=False,
            reporter=Reporter(),  # type: ignore[abstract]  # its other callbacks do nothing
        )

    async def run(self, partial: Path, folder: Path, show: Callable[[str], None]) -> None:
        """Fetch the packages, and `show` each new status. Raises TimeoutError, or an error of py-rattler."""
        task = asyncio.create_task(self.fetch(partial, folder))
        shown, shown_at = "", time.monotonic()
        while not task.done():
            if self.status != shown:
                shown, shown_at = self.status, time.monotonic()
                show(shown)
            elif time.monotonic() - shown_at > STALL_SECONDS:
                raise TimeoutError(f"nothing has arrived for {STALL_SECONDS} s")
            await asyncio.wait([task], timeout=REFRESH_SECONDS)
        await task


def main() -> int:
    """Download Java, and return the exit code."""
    try:
        partial, folder = map(Path, sys.argv[1:])
        asyncio.run(_Download().run(partial, folder, lambda status: print(status, flush=True)))
    except Exception as error:  # those of py-rattler have no base class of their own
        first, *causes = " ".join(str(error).split()).split(" Caused by: ")
        cause = ": ".join([first, *causes[-1:]])
        advice = f"it needs the network, or a mirror in {CHANNEL_VARIABLE}"
        if "UnknownIssuer" in str(error):
            advice = "set SSL_CERT_FILE to the certificate of the authority that your mirror or proxy uses"
        failure = f"the download failed ({cause}); {advice}"
        print(explain_missing_package(error) or failure, file=sys.stderr, flush=True)
        return 1
    return 0


if __name__ == "__main__":
    os._exit(main())  # the library's threads must not call into a Python that is shutting down
