"""Bytes as text: in the encoding that a byte-order mark states, or else in the one that is named, or else UTF-8.

Nothing is guessed. A byte that does not decode is kept, so texts that differ as bytes still differ. It becomes one of
the last 256 characters of Unicode, which are for private use. The surrogates of Python's `surrogateescape` would not
do: Arrow and Parquet cannot hold them, and they cannot stand for the bytes of damaged UTF-16.
"""

import codecs
import io
import re

UTF8 = "utf-8"
BYTE_ORDER_MARKS = {
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF32_LE: "utf-32",  # it begins like that of UTF-16
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
WITHOUT_MARK = {"utf-8-sig": UTF8, "utf-16": "utf-16-le", "utf-32": "utf-32-le"}
"""What the names of the codecs that expect a byte-order mark mean for a text that has none."""
KEEP_BYTES = "precede-keep-bytes"
"""The name of the codec error handler that keeps bytes."""
FIRST_KEPT_BYTE = 0x10FF00
KEPT_BYTE = re.compile("[\U0010ff00-\U0010ffff]")


def _keep_bytes(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError)
    return "".join(chr(FIRST_KEPT_BYTE + byte) for byte in error.object[error.start : error.end]), error.end


codecs.register_error(KEEP_BYTES, _keep_bytes)


def resolve_encoding(name: str) -> str:
    """Return the codec for a text in this encoding that has no byte-order mark. Raises LookupError."""
    try:
        b"\xff".decode(name, KEEP_BYTES)
    except ValueError:  # a codec such as idna, which is not for files
        raise LookupError(name) from None
    codec = codecs.lookup(name).name
    return WITHOUT_MARK.get(codec, codec)


def choose_encoding(head: bytes, encoding: str = UTF8) -> str:
    """Return the codec for a text that begins with these bytes: that of its byte-order mark, or else `encoding`."""
    return next((codec for mark, codec in BYTE_ORDER_MARKS.items() if head.startswith(mark)), encoding)


def create_decoder(head: bytes, encoding: str = UTF8) -> io.IncrementalNewlineDecoder:
    """Return a decoder for a text that begins with these bytes. It turns all line ends into line feeds."""
    characters = codecs.getincrementaldecoder(choose_encoding(head, encoding))(KEEP_BYTES)
    return io.IncrementalNewlineDecoder(characters, translate=True)


def decode_text(data: bytes, encoding: str = UTF8) -> str:
    """Return a whole text, with line feeds as line ends."""
    return create_decoder(data, encoding).decode(data, final=True)


def escape_kept_bytes(text: str) -> str:
    r"""Return a text with an escape such as \xe4 for each byte that did not decode."""
    return KEPT_BYTE.sub(lambda kept: f"\\x{ord(kept[0]) - FIRST_KEPT_BYTE:02x}", text)


def has_kept_bytes(text: str) -> bool:
    """Return whether some bytes of a text did not decode."""
    return not text.isascii() and bool(KEPT_BYTE.search(text))
