"""The secret by which a node authenticates its peers: the application's, or else the *account secret*.

All nodes of one account on one machine share the account secret. It is in a file that the first of them makes, and that
no other account can read.
"""

import os
import secrets
import sys
import tempfile
from contextlib import suppress
from dataclasses import dataclass, field
from enum import IntEnum
from pathlib import Path

from .endpoints import MIN_SECRET_BYTES, Endpoints
from .errors import SetupError
from .files import create_temporary, sync_file

FOLDER_VARIABLE = "PRECEDE_SECRET_DIR"


class SecretKind(IntEnum):
    """Which secret a node demands of its peers. The values are those of the wire format."""

    NONE = 0
    GIVEN = 1
    ACCOUNT = 2


@dataclass(frozen=True)
class Secret:
    """What a node demands of its peers. One that demands nothing may still have the account secret as its `key`, for
    the peers that demand that. `file` is where the account secret has come from."""

    kind: SecretKind
    key: bytes = field(default=b"", repr=False)
    file: Path | None = None


def choose_secret(endpoints: Endpoints) -> Secret:
    """Return the secret for the arguments of `connect`. Raises SetupError if the account secret is unusable."""
    if endpoints.secret:
        return Secret(SecretKind.GIVEN, endpoints.secret)
    if endpoints.tls:
        return Secret(SecretKind.NONE)
    kind = SecretKind.NONE if endpoints.insecure else SecretKind.ACCOUNT
    try:
        file = _find_folder() / "secret"
        return Secret(kind, _load_account_secret(file), file)
    except OSError as error:
        if endpoints.insecure:
            return Secret(kind)
        raise SetupError(f"cannot use the secret of this account: {error}. Or give all members a secret=") from error


def _find_folder() -> Path:
    """Return the folder of the account secret. It is no cache, whose loss would part the nodes that restart from those
    that run. Nor does it depend on XDG variables, which a service has set otherwise than a shell."""
    if chosen := os.environ.get(FOLDER_VARIABLE):
        return Path(os.path.expanduser(chosen)).absolute()
    with suppress(OSError, RuntimeError):  # the account has no home
        folder = Path.home() / ".precede"
        # Under `sudo` the home may be another account's, which a folder of root's would lock out.
        if _is_own(folder.parent.stat()) and (folder.exists() or os.access(folder.parent, os.W_OK)):
            return folder
    return Path(tempfile.gettempdir(), "precede" if sys.platform == "win32" else f"precede-{os.geteuid()}")


def _load_account_secret(file: Path) -> bytes:
    """Return the secret in a file, which is made if it is missing. Raises OSError."""
    folder = file.parent
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not _is_own(folder.lstat()) or not _is_own(folder.stat()):
        raise OSError(f"{folder} belongs to another account. Name a folder of your own in {FOLDER_VARIABLE}")
    if _grants(folder.stat(), 0o022):
        raise OSError(f"other accounts can write to {folder}. Restrict it with `chmod 700`")
    if not os.path.lexists(file):
        _create_secret(file)
    remedy = "Delete it, and restart all nodes"
    if not _is_own(file.stat()) or _grants(file.stat(), 0o077):
        raise OSError(f"other accounts have access to {file}. {remedy}")
    key = file.read_bytes().strip() if file.is_file() else b""
    if len(key) < MIN_SECRET_BYTES:
        raise OSError(f"{file} is damaged. {remedy}")
    return key


def _create_secret(file: Path) -> None:
    """Make the file, whole or not at all. Of several nodes that start at once, the first wins."""
    with create_temporary(file) as temporary, suppress(FileExistsError):
        with temporary.open("wb", buffering=0) as stream:
            stream.write(secrets.token_hex().encode())
            sync_file(stream.fileno())
        os.link(temporary, file)  # unlike a rename, this replaces nothing


def _is_own(status: os.stat_result) -> bool:
    """Windows reports neither owners nor modes. There, the access list of the user's profile protects the folder."""
    return sys.platform == "win32" or status.st_uid == os.geteuid()


def _grants(status: os.stat_result, permissions: int) -> bool:
    return sys.platform != "win32" and bool(status.st_mode & permissions)
