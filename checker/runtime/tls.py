"""TLS over a plain stream.

The event loop's own TLS hides what a node must see: a connection whose handshake is unfinished, the bytes of an
unfinished TLS record, and the alert that says why a certificate is refused. It also differs between event loops.
"""

import ssl
from collections.abc import Awaitable, Callable

RECORD_BYTES = 1 << 14
"""The most data in one record of TLS."""


class TlsSession:
    """The client of `host`, or the server if that is None. Its methods raise ssl.SSLError.

    `receive` returns at least one byte of the stream and at most the given number, and `transmit` writes to it.
    """

    def __init__(
        self,
        context: ssl.SSLContext,
        host: str | None,
        receive: Callable[[int], Awaitable[bytes]],
        transmit: Callable[[bytes], None],
    ) -> None:
        self._receive, self._transmit = receive, transmit
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=host is None, server_hostname=host)

    async def shake_hands(self) -> None:
        """Make the handshake. If the other side's certificate is refused, it is told why."""
        while True:
            try:
                self._tls.do_handshake()
                return self._flush()
            except ssl.SSLWantReadError:
                self._flush()
            except ssl.SSLCertVerificationError:
                self._flush()
                raise
            self._incoming.write(await self._receive(RECORD_BYTES))

    async def read(self, max_bytes: int) -> bytes:
        """Return at least one byte. Raises EOFError if the other side has ended the session."""
        while True:
            try:
                if data := self._tls.read(min(max_bytes, RECORD_BYTES)):
                    return data
                raise EOFError
            except ssl.SSLWantReadError:
                self._incoming.write(await self._receive(4 * RECORD_BYTES))

    def write(self, data: bytes) -> None:
        """Encrypt and transmit the data."""
        rest = memoryview(data)
        while rest:
            rest = rest[self._tls.write(rest) :]
        self._flush()

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._transmit(self._outgoing.read())


def explain_certificate_alert(error: BaseException) -> str | None:
    """Return what to tell the operator if the error is the other side's alert about this node's certificate."""
    alert = (getattr(error, "reason", None) or "").partition("_ALERT_")[2]
    if "CERTIFICATE" not in alert and alert != "UNKNOWN_CA":
        return None
    return f"it refuses the certificate of this node ({alert.lower().replace('_', ' ')})"
