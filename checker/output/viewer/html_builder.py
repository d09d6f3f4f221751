"""Bundle the viewer's ES modules, style sheets and data into one HTML file that needs no server or build tool.

Each module becomes a function that returns its exports, so names of different modules cannot clash. The content
security policy allows only this script and style, by their hashes.
"""

import base64
import hashlib
import html
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from importlib.resources import files
from typing import Any

from precede.checker.core.trace.values import printable

MAIN = "main.js"
STYLES = ("theme.css", "diagram.css", "page.css", "source.css")
_IMPORT = re.compile(r'^import \{([^}]*)\} from "\./([\w.]+)";\n', re.MULTILINE)
_COMMENT_OR_INDENT = re.compile(r"^ *//.*\n|^ +", re.MULTILINE)
_EXPORT = re.compile(r"^export (?=(?:async function|function|class|const) (\w+))", re.MULTILINE)


def render_page(
    documents: Sequence[Mapping[str, Any]], title: str = "precede", main: str = MAIN, asks: str = "'none'"
) -> str:
    """Return the HTML of the viewer for these documents. `asks` is the policy's connect-src value."""
    script, style = bundle_script(main), "".join(map(read_asset, STYLES))
    if any(document.get("tla") for document in documents):
        script, style = bundle_script("tla.js"), style + read_asset("tla.css")
    policy = build_policy(script, style, f"img-src data: blob:; connect-src {asks}")
    return render_html(title, policy, style, [
        "<noscript>This page steps through a recorded run and needs JavaScript; nothing is loaded from elsewhere. "
        "<code>precede trace show</code> prints the run as text, <code>precede trace draw</code> draws it.</noscript>",
        f'<script type="application/json" id="data">{embed_json(documents)}</script>',
        f"<script>{script}</script>",
    ])  # fmt: skip


def render_index_page(title: str, body: Iterable[str], main: str | None = None) -> str:
    """Return the HTML of an index page. `body` is markup; `main` is its script module, if any."""
    style, script = read_asset("theme.css") + read_asset("gallery.css"), bundle_script(main) if main else ""
    policy = build_policy(script, style, "img-src data:")
    return render_html(title, policy, style, [*body, f"<script>{script}</script>" if script else ""])


def render_html(title: str, policy: str, style: str, body: Iterable[str]) -> str:
    """Return an HTML file with this style and content security policy. `body` is markup; `title` is escaped."""
    return "\n".join([
        "<!DOCTYPE html>",
        '<html lang="en">',
        "<head>",
        '<meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        '<meta name="color-scheme" content="light dark">',
        '<link rel="icon" href="data:,">',
        f"<title>{html.escape(title)}</title>",
        f"<style>{style}</style>",
        "</head>",
        "<body>",
        *body,
        "</body>",
        "</html>",
        "",
    ])  # fmt: skip


def build_policy(script: str, style: str, allowed: str) -> str:
    """Return a content security policy that allows only this script, this style, and the directives in `allowed`."""
    hashes = f"script-src '{csp_hash(script)}'; style-src '{csp_hash(style)}'"
    return f"default-src 'none'; {hashes}; {allowed}; base-uri 'none'; form-action 'none'"


def escape_html(text: str) -> str:
    """Return text from a trace or a log as HTML, without control characters."""
    return html.escape(printable(text))


def embed_json(value: Any) -> str:
    """Return JSON that is safe in a script element: no string in it can close the element."""
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=True)
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def bundle_script(main: str = MAIN) -> str:
    """Return `main` and the modules that it imports as one script, dependencies first."""
    order: list[str] = []
    _sort_dependencies(main, order)
    return '"use strict";\n(() => {\n' + "\n".join(map(_wrap_module, order)) + "\n})();\n"


def _sort_dependencies(module: str, order: list[str]) -> None:
    for _, needed in _IMPORT.findall(read_asset(module)):
        if needed not in order:
            _sort_dependencies(needed, order)
    if module not in order:
        order.append(module)


@cache
def _wrap_module(module: str) -> str:
    """Wrap a module in an immediately invoked function that returns its exports."""
    source = read_asset(module)
    exported = ", ".join(_EXPORT.findall(source))
    body = _IMPORT.sub(lambda found: f"const {{{found[1]}}} = {_module_variable(found[2])};\n", source)
    body = _COMMENT_OR_INDENT.sub("", _EXPORT.sub("", body))
    return f"const {_module_variable(module)} = (() => {{\n{body}\nreturn {{ {exported} }};\n}})();"


def _module_variable(module: str) -> str:
    return "module_" + module.removesuffix(".js").replace(".", "_")


def read_asset(name: str) -> str:
    """Return the contents of a file in the viewer's `app` folder."""
    return files("precede.checker.output.viewer").joinpath("app", name).read_text(encoding="utf-8")


def csp_hash(text: str) -> str:
    """Return the hash by which a content security policy allows this script or style."""
    return "sha256-" + base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
