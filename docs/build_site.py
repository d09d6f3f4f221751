"""Builds the manual's site: `python docs/build_site.py`.

It writes a plain folder of Markdown and assets, which Zensical turns into HTML. That folder has what docs/ lacks: the
README as the home page, the generated references, the playable pages, and the playground.

The pages link to other files of the repository, so that they read well as plain Markdown. The site gets a copy of each
such file under repository/, and shows source code as a page.
"""

import argparse
import html
import json
import posixpath
import re
import runpy
import shutil
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

from pygments import lexers

from precede.checker.output.viewer.highlighting import TlaLexer
from precede.checker.output.viewer.html_builder import render_index_page

ROOT = Path(__file__).resolve().parents[1]
ASSETS = ("docs/site.css", "docs/site.js")
MOVED_PAGES = {"README.md": "index.md", "docs/index.md": "contents.md"}
SOURCE_LANGUAGES = {".py": "python", ".tla": "tla", ".cfg": "tla", ".toml": "toml", ".cjs": "js", ".mjs": "js"}
PLAYABLE_TITLES = {"playground": "Playground", "course": "Course", "examples": "Example runs", "gallery": "Gallery"}
PLAYABLE_COMMANDS = {
    "course": ("-m", "precede", "teach", "--playground", "../playground/index.html", "-o"),
    "examples": ("-m", "precede", "trace", "examples", "-o"),
    "gallery": (str(ROOT / "docs/cached_gallery.py"),),
}
"""The arguments of Python that write each folder of playable pages, without that folder."""
BACK_LINK = '<body>\n<p><a href="../index.html">The precede manual</a></p>'

LINK = re.compile(r"(?<=[^[]\]\()(?![a-z]+:|#)[^)#\s]+")
"""The path of a relative Markdown link. Its text is not empty, since `[](A)` is a formula of TLA+."""
HTML_LINK = re.compile(r'<(?:a|img) [^>]*?(?:href|src)="(?![a-z]+:|/)([^"#]+)')
IMAGE = re.compile(r"!\[[^]]*\]\(([^)]+)\)")
COUNTEREXAMPLE = re.compile(r"\[picture\]\(\S+/counterexamples/(\S+)\.svg\)")
INCLUDED_FILE = re.compile(r'^( *)--8<-- "(.*)"\n', re.MULTILINE)


def write_manual(folder: Path) -> None:
    """Write the pages of docs/, and each file of the repository to which they lead."""
    references = runpy.run_path(str(ROOT / "docs/reference_pages.py"))["build_pages"]()
    pending = [*ASSETS, "README.md", *(page.relative_to(ROOT).as_posix() for page in (ROOT / "docs").rglob("*.md"))]
    while pending:
        path = pending.pop()
        target = folder / _to_site(path)
        if target.exists():
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        if path.endswith(".md"):
            markdown = references.get(_to_site(path)) or (ROOT / path).read_text("utf-8")
            target.write_text(_convert_page(path, markdown), "utf-8")
            linked = (_resolve(path, link) for link in LINK.findall(markdown))
            pending += [file for file in linked if (ROOT / file).is_file()]
        elif _is_source(path):
            target.write_text(_format_source_page(path), "utf-8")
        else:
            shutil.copyfile(ROOT / path, target)


def _convert_page(path: str, markdown: str) -> str:
    """Point the links of a page to their files in the site. Link pictures to their full size, and runs to a player."""
    folder = posixpath.dirname(_to_site(path)) or "."
    markdown = re.sub(r"\A<!--.*-->\s*", "", markdown)  # the title must be the first element
    markdown = LINK.sub(lambda link: posixpath.relpath(_to_site(_resolve(path, link[0])), folder), markdown)
    markdown = COUNTEREXAMPLE.sub(rf"[play]({posixpath.relpath('gallery', folder)}/\1.html), \g<0>", markdown)
    markdown = IMAGE.sub(r"[\g<0>](\1)", markdown)
    markdown = INCLUDED_FILE.sub(_include_file, markdown)
    if path == "README.md":
        markdown = re.sub(r"\[a playground\]\(.*?\)", "[a playground](playground/index.html)", markdown)
    if path in MOVED_PAGES:
        markdown = f"---\nhide: [navigation]\n---\n{markdown}"  # its tab has no other page
    return markdown


def _include_file(line: re.Match[str]) -> str:
    indentation, path = line.groups()
    return textwrap.indent((ROOT / path).read_text("utf-8"), indentation)


def _format_source_page(path: str) -> str:
    """Return a page that shows a source file. The search leaves it out, so that it finds the manual first."""
    language = SOURCE_LANGUAGES[posixpath.splitext(path)[1]]
    code = (ROOT / path).read_text("utf-8")
    settings = "---\nsearch:\n  exclude: true\nhide: [navigation, toc]\n---"
    return f'{settings}\n# `{path}`\n\n`````{language} linenums="1"\n{code}`````\n'


def _resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def _to_site(path: str) -> str:
    """Return the place in the site of a file of the repository."""
    if path in MOVED_PAGES:
        return MOVED_PAGES[path]
    page = f"{path}.md" if _is_source(path) else path
    return page.removeprefix("docs/") if page.startswith("docs/") else f"repository/{page}"


def _is_source(path: str) -> bool:
    return posixpath.splitext(path)[1] in SOURCE_LANGUAGES


def write_playground(folder: Path) -> None:
    """Write the playground. If it cannot be built here, write a page that says why: the rest needs no npm."""
    playground = runpy.run_path(str(ROOT / "docs/playground/build.py"))
    try:
        shutil.copytree(playground["build_playground"](), folder)
    except playground["Unavailable"] as reason:
        print(f"the site is built without the playground: {reason}")
        guide = '<a href="../guides/playground.html#build-and-publish-it">The guide</a> says how to build it.'
        write_missing_page(folder, f"When this site was built, {html.escape(str(reason))}. {guide}")


def write_missing_page(folder: Path, reason_html: str) -> None:
    """Write a page in place of a folder of playable pages, so that its tab leads to the reason."""
    title = PLAYABLE_TITLES[folder.name]
    body = f"<main><h1>{title}: not built</h1><p>{reason_html}</p></main>"
    folder.mkdir()
    (folder / "index.html").write_text(render_index_page(title, [body]).replace("<body>", BACK_LINK, 1), "utf-8")


def write_playable_pages(folder: Path) -> None:
    """Write the course, the example runs and the gallery, each with a link back to the manual."""
    for name, command in PLAYABLE_COMMANDS.items():
        subprocess.run([sys.executable, *command, folder / name], check=True)
        index = folder / name / "index.html"
        index.write_text(index.read_text("utf-8").replace("<body>", BACK_LINK, 1), "utf-8")


def format_settings() -> str:
    """Return Zensical's settings, with a navigation made of the sections and lists of index.md."""
    # The playable pages have no sidebar in which the rest of a section would show, so each gets a tab of its own.
    tabs = {"Home": '"index.md"'} | {title: f'"{name}/index.html"' for name, title in PLAYABLE_TITLES.items()}
    for section in (ROOT / "docs/index.md").read_text("utf-8").split("\n## ")[1:]:
        entries = []
        for title, link in re.findall(r"^- \[(.*?)\]\((.*?)\)", section, re.MULTILINE):
            page = _to_site(_resolve("docs/index.md", link))
            entries.append(f'  {{ {json.dumps(title)} = "{page}" }},\n')
        tabs[section.partition("\n")[0]] = f"[\n{''.join(entries)}]"
    tabs["Contents"] = '"contents.md"'
    navigation = "".join(f"\n[[project.nav]]\n{json.dumps(title)} = {pages}\n" for title, pages in tabs.items())
    return (ROOT / "docs/zensical.toml").read_text("utf-8") + navigation


def build_html(settings: Path) -> None:
    """Run `zensical build` in this process, where code blocks of the language `tla` can use the viewer's lexer."""
    from zensical.main import cli

    lexers.LEXERS["TlaLexer"] = (TlaLexer.__module__, "TLA+", ("tla",), (), ())
    lexers._lexer_cache["TLA+"] = TlaLexer
    try:
        cli(["build", "--clean", "--strict", "--config-file", str(settings)], standalone_mode=False)
    except RuntimeError as error:  # such as a broken link, which it has printed
        sys.exit(f"Zensical: {error}")


def find_broken_links(site: Path) -> Iterator[str]:
    """Yield each link to a missing picture or playable page. Zensical checks only the links between Markdown pages."""
    for page in site.rglob("*.html"):
        if page.relative_to(site).parts[0] in PLAYABLE_TITLES:
            continue
        for link in sorted(set(HTML_LINK.findall(page.read_text("utf-8")))):
            if not (page.parent / link).exists():
                yield f"{page}: the link {link} leads to no file"


def main() -> None:
    """Build the site. A broken link is an error."""
    parser = argparse.ArgumentParser(description="Write the manual to FOLDER/markdown, and its site to FOLDER/html.")
    parser.add_argument("folder", nargs="?", type=Path, default=ROOT / "build/site", help="default: build/site")
    parser.add_argument("--text-only", action="store_true", help="leave out the playable pages and the playground")
    options = parser.parse_args()
    settings = options.folder / "zensical.toml"
    if any(options.folder.glob("*")) and not settings.is_file():
        parser.error(f"{options.folder} has other files, which the build might delete: name an empty folder")
    options.folder.mkdir(parents=True, exist_ok=True)
    settings.write_text(format_settings(), "utf-8")

    markdown = options.folder / "markdown"
    shutil.rmtree(markdown, ignore_errors=True)
    write_manual(markdown)
    if options.text_only:
        for name in PLAYABLE_TITLES:
            write_missing_page(markdown / name, "Build this site without <code>--text-only</code> to get these pages.")
    else:
        write_playground(markdown / "playground")
        write_playable_pages(markdown)
    build_html(settings)

    site = options.folder / "html"
    if not options.text_only and (broken := list(find_broken_links(site))):
        sys.exit("\n".join(broken))
    print(f"any web server can publish the folder {site}")


if __name__ == "__main__":
    main()
