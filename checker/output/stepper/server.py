"""The HTTP server of `precede step`. It listens only on the loopback interface and requires a secret token.

Another site could reach the loopback interface through the user's browser. So every request must name this server as
its Host, carry the token and, if it has an Origin header, come from this server's own page.
"""

import hmac
import json
import secrets
import threading
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from precede.checker.support.errors import PrecedeError
from precede.checker.support.portable import refuse_in_browser
from .handlers import Stepper, parse_path

LOOPBACK = "127.0.0.1"
MAX_REQUEST_BYTES = 64 * 1024
HEADERS = {
    "Cache-Control": "no-store",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
}


class StepServer(ThreadingHTTPServer):
    """The stepper's HTTP server. The user opens `address`, which includes the token."""

    daemon_threads = True

    def __init__(self, stepper: Stepper, port: int = 0) -> None:
        """Listen on `port`, or on any free port if it is 0. Raises OSError if the port is in use."""
        super().__init__((LOOPBACK, port), Handler)
        self.stepper = stepper
        self.token = secrets.token_urlsafe(24)
        self.model_lock = threading.Lock()

    @property
    def port(self) -> int:
        """The port that the server listens on."""
        return int(self.server_address[1])

    @property
    def address(self) -> str:
        """The URL of the page, with the token."""
        return f"http://{LOOPBACK}:{self.port}/?token={self.token}"


class Handler(BaseHTTPRequestHandler):
    """The handler of one HTTP request."""

    server: StepServer
    server_version = "precede"
    sys_version = ""
    timeout = 30

    def do_GET(self) -> None:
        """Serve the page."""
        parts = urlsplit(self.path)
        token = parse_qs(parts.query).get("token", [""])[0]
        if not self._authorise(token):
            return
        if parts.path == "/":
            self._respond_with("text/html; charset=utf-8", self.server.stepper.page)
        else:
            self._send(HTTPStatus.NOT_FOUND, "there is only one page\n")

    def do_POST(self) -> None:
        """Serve the run of the posted path, as viewer JSON, a trace file or a scenario."""
        if not self._authorise(self.headers.get("X-Token", "")):
            return
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > MAX_REQUEST_BYTES:
            self._send(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"a request has at most {MAX_REQUEST_BYTES} bytes\n")
            return
        try:
            body = json.loads(self.rfile.read(int(length)))
        except ValueError, RecursionError:
            self._send(HTTPStatus.BAD_REQUEST, "a request is JSON\n")
            return
        stepper = self.server.stepper
        routes: dict[str, tuple[str, Callable[[list[int]], str]]] = {
            "/run": ("application/json", lambda path: json.dumps(stepper.state(path))),
            "/trace": ("application/json", stepper.trace),
            "/scenario": ("text/plain; charset=utf-8", stepper.scenario_text),
        }
        if self.path not in routes:
            self._send(HTTPStatus.NOT_FOUND, "there is /run, /trace and /scenario\n")
            return
        kind, handler = routes[self.path]
        self._respond_with(kind, lambda: handler(parse_path(body)))

    def log_message(self, format: str, *arguments: object) -> None:
        """Log nothing, because request URLs contain the token."""

    def _authorise(self, token: str) -> bool:
        """Return whether the Host, Origin and token are valid. If not, send a 403 response."""
        hosts = {f"{name}:{self.server.port}" for name in (LOOPBACK, "localhost")}
        origin = self.headers.get("Origin")
        is_foreign = origin is not None and origin not in {f"http://{host}" for host in hosts}
        if self.headers.get("Host") not in hosts or is_foreign:
            self._send(HTTPStatus.FORBIDDEN, "requests to another host, or from another site, are refused\n")
            return False
        if not hmac.compare_digest(token.encode(), self.server.token.encode()):
            self._send(HTTPStatus.FORBIDDEN, "no token, or a wrong one: open the address that `precede step` prints\n")
            return False
        return True

    def _respond_with(self, content_type: str, handler: Callable[[], str]) -> None:
        """Send the result of `handler`, under the lock that serialises calls of the model."""
        try:
            with self.server.model_lock:
                text = handler()
        except PrecedeError as error:
            self._send(HTTPStatus.UNPROCESSABLE_ENTITY, f"{error}\n")
            return
        self._send(HTTPStatus.OK, text, content_type)

    def _send(self, status: HTTPStatus, text: str, content_type: str = "text/plain; charset=utf-8") -> None:
        data = text.encode()
        self.send_response(status)
        for name, value in {**HEADERS, "Content-Type": content_type, "Content-Length": str(len(data))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)


def serve(stepping: Stepper, port: int, say: Callable[[str], None]) -> None:
    """Call `say` with the URL, then serve until Ctrl-C. Raises OSError if the port is in use."""
    refuse_in_browser("a server")
    with StepServer(stepping, port) as server:
        say(server.address)
        with suppress(KeyboardInterrupt):
            server.serve_forever()
