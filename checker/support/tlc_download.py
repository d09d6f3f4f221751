"""Downloads a current TLC and the CommunityModules from their makers' releases, for `precede tlc --install`.

GitHub's REST API lists the files of each release with their SHA-256 digests (docs.github.com/rest/releases). Both jars
go into a temporary folder and are tried there. One rename makes that the latest download, so a failure at any point
changes nothing.
"""

import hashlib
import json
import os
import re
import shutil
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from http.client import HTTPException, HTTPResponse
from pathlib import Path
from typing import Any, NamedTuple
from urllib.error import HTTPError
from urllib.parse import urlsplit
from urllib.request import Request, build_opener

from .errors import EnvironmentProblem
from .files import temporary_folder
from .java import INSTALL_COMMAND, LATEST_FIX, Jar, find_download_folder, list_downloads
from .portable import refuse_in_browser
from .progress import format_bytes

API_VARIABLE = "PRECEDE_GITHUB_API"
TOKEN_VARIABLE = "GITHUB_TOKEN"
DEFAULT_API = "https://api.github.com"
TLC_RELEASES = "tlaplus/tlaplus/releases"
"""All of them, since the current TLC is a pre-release, which "latest" would skip."""
FIRST_CURRENT_VERSION = [1, 8]
"""While its release is a draft, the API lists only the older ones."""
COMMUNITY_RELEASE = "tlaplus/CommunityModules/releases/latest"
TLC_JAR, COMMUNITY_JAR = "tla2tools.jar", "CommunityModules-deps.jar"
BY_HAND = (
    f"download {TLC_JAR} from github.com/{TLC_RELEASES} and {COMMUNITY_JAR} from github.com/{COMMUNITY_RELEASE} "
    f"into one folder, and give --jar FOLDER/{TLC_JAR}"
)
TRY_LATER = "the release is being replaced; try again in a few minutes"
"""Each build of TLC deletes the files of its release, and then uploads new ones."""
IF_REPLACED = "if the release is being replaced, try again in a few minutes"
REFUSALS = (401, 403, 429)
PATIENCE_SECONDS = 30
CHUNK_BYTES = 2**16
MAX_BYTES = 2**27


class _Asset(NamedTuple):
    """A file of a release, with its SHA-256 digest in hexadecimal."""

    name: str
    url: str
    digest: str


def download_tlc(try_out: Callable[[Jar], None], show: Callable[[str], None], patience: float) -> Jar:
    """Download both jars, and return that of TLC. `show` gets the progress.

    `patience` is the number of seconds to wait for any answer of a server. Raises EnvironmentProblem, also for a TLC
    that lacks a fix of a known defect, or for which `try_out` raises it.
    """
    refuse_in_browser("Java")
    folder = find_download_folder()
    if folder is None:
        raise EnvironmentProblem("there is no home folder: set PRECEDE_CACHE_DIR to a writable folder")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        with temporary_folder("partial-", parent=folder) as temporary:
            show("looking up the releases")
            new = Path(temporary, "jars")
            new.mkdir()
            wanted = (TLC_RELEASES, TLC_JAR), (COMMUNITY_RELEASE, COMMUNITY_JAR)
            for asset in [_find_asset(releases, name, patience) for releases, name in wanted]:
                _download(asset, new / asset.name, show, patience)
            if not (jar := Jar(new / TLC_JAR)).has_tlc:
                raise EnvironmentProblem(f"the published {TLC_JAR} has no TLC in it")
            if not jar.is_current:
                raise EnvironmentProblem(
                    f"the published {jar.version}, lacks the fixes of wrong answers up to {LATEST_FIX}; {IF_REPLACED}"
                )
            try_out(jar)
            earlier = list_downloads()
            numbers = [int(path.name) for path in folder.iterdir() if path.name.isdecimal()]
            installed = new.rename(folder / str(max(numbers, default=0) + 1))
    except OSError as error:
        raise EnvironmentProblem(f"cannot write to {folder}: {error.strerror}; nothing was installed") from None
    except EnvironmentProblem as error:
        raise EnvironmentProblem(f"nothing was installed: {error}") from None
    for old in earlier[:-1]:  # a running check may still need the last one
        shutil.rmtree(old, ignore_errors=True)
    return Jar(installed / TLC_JAR, INSTALL_COMMAND)


def list_digests(jar: Jar) -> list[str]:
    """Return a line for each of the two installed files, as the program sha256sum prints it."""
    files = (jar.path, jar.path.with_name(COMMUNITY_JAR))
    return [f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}" for file in files]


def _find_asset(releases: str, name: str, patience: float) -> _Asset:
    """Return the file of this name in the release with the highest version."""
    api = os.environ.get(API_VARIABLE) or DEFAULT_API
    url = f"{api.rstrip('/')}/repos/{releases}"
    token = os.environ.get(TOKEN_VARIABLE, "").strip()
    if not re.fullmatch("[!-~]*", token):  # Python's own complaint would print it
        raise EnvironmentProblem(f"{TOKEN_VARIABLE} has characters that no token has")
    try:
        answer = json.loads(b"".join(_fetch(url, "application/vnd.github+json", patience, token)))
        listed = answer if isinstance(answer, list) else [answer]
        newest = max((release for release in listed if not release.get("draft")), key=_parse_version)
        if releases == TLC_RELEASES and _parse_version(newest) < FIRST_CURRENT_VERSION:
            raise EnvironmentProblem(f"only the outdated {newest['tag_name']} is listed at the moment: {TRY_LATER}")
        found = next((one for one in newest["assets"] if one["name"] == name), None)
        if found is None or found.get("state", "uploaded") != "uploaded":
            raise EnvironmentProblem(f"{newest['tag_name']} lists no {name} at the moment: {TRY_LATER}")
        digest = re.fullmatch(r"sha256:([0-9a-f]{64})", found.get("digest") or "")
        if digest is None:
            raise EnvironmentProblem(f"{url} has no SHA-256 digest of {name}, so it cannot be verified")
        if urlsplit(found["browser_download_url"]).scheme not in ("https", urlsplit(api).scheme):
            raise EnvironmentProblem(f"{url} offers {name} at an address without HTTPS")
        return _Asset(name, found["browser_download_url"], digest[1])
    except ValueError, LookupError, TypeError, AttributeError, RecursionError:
        raise EnvironmentProblem(f"the answer of {url} is no list of releases") from None


def _parse_version(release: dict[str, Any]) -> list[int]:
    """Return the numbers of a tag such as v1.8.0; none for another tag."""
    version = re.fullmatch(r"v(\d+(?:\.\d+)*)", release["tag_name"])
    return [int(number) for number in version[1].split(".")] if version else []


def _download(asset: _Asset, target: Path, show: Callable[[str], None], patience: float) -> None:
    digest = hashlib.sha256()
    with target.open("wb") as file:
        for chunk in _fetch(asset.url, "application/octet-stream", patience):
            file.write(chunk)
            digest.update(chunk)
            show(f"downloading {asset.name}: {format_bytes(file.tell())}")
    if digest.hexdigest() != asset.digest:
        raise EnvironmentProblem(
            f"the download of {asset.name} does not have its published SHA-256 digest; {IF_REPLACED}"
        )


def _fetch(url: str, media_type: str, patience: float, token: str | None = None) -> Iterator[bytes]:
    """Yield the content at an address, after redirects, and through the proxy that the environment names.

    `token` is None for a file, and for the API the user's token or "". It is not sent to the target of a redirect.
    """
    try:
        request = Request(url, headers={"Accept": media_type, "User-Agent": "precede"})
        if token:
            request.add_unredirected_header("Authorization", f"Bearer {token}")
        with _open(request, patience) as response:
            size = 0
            while chunk := response.read(CHUNK_BYTES):
                if (size := size + len(chunk)) > MAX_BYTES:
                    raise EnvironmentProblem(f"{url} has more than {format_bytes(MAX_BYTES)}")
                yield chunk
    except HTTPError as error:
        error.close()
        raise EnvironmentProblem(f"cannot download {url}: {_explain_status(error, token)}") from None
    except (OSError, HTTPException, ValueError) as error:
        raise EnvironmentProblem(
            f"cannot download {url}: {getattr(error, 'reason', error)}; you can also {BY_HAND}"
        ) from None


def _open(request: Request, patience: float) -> HTTPResponse:
    """Raise TimeoutError after `patience` seconds. A socket's own limit covers neither DNS nor several addresses."""
    response = Future[HTTPResponse]()

    def send() -> None:
        try:
            response.set_result(build_opener().open(request, timeout=patience))
        except Exception as error:
            response.set_exception(error)

    threading.Thread(target=send, daemon=True).start()
    try:
        return response.result(patience)
    except TimeoutError:
        raise TimeoutError(f"no answer in {patience:g} s") from None


def _explain_status(error: HTTPError, token: str | None) -> str:
    """Return why a request has failed, and what to do. `token` is as for `_fetch`."""
    cause = f"HTTP status {error.code}"
    if error.code == 404 and token is None:
        return f"{cause}; {IF_REPLACED}"
    if error.headers.get("x-ratelimit-remaining") == "0":
        cause = f"too many requests {f'with this {TOKEN_VARIABLE}' if token else 'from your address'} in this hour"
    if error.code not in REFUSALS or token is None:
        return f"{cause}; try again later, or {BY_HAND}"
    return f"{cause}; set {TOKEN_VARIABLE} to {'another' if token else 'a'} token of GitHub, or {BY_HAND}"
