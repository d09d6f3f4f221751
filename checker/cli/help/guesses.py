"""Points a command that does not exist to the one that was probably meant."""

import os

import click

from precede.checker.support.shell import format_command

MEANT = {
    "verify": ("check", "prove"),
    "test": ("check",),
    "simulate": ("study simulate", "study compare"),
    "diff": ("compare",),
    "tla": ("tlc",),
    "papers": ("claims --list",),
    "theorems": ("claims --list",),
    "models": ("list",),
    "describe": ("list",),
    "info": ("list",),
    "show": ("list",),
    "version": ("--version",),
}
"""For a guessed command, the real ones. They take the same arguments."""
TRACE_COMMANDS = ("show", "draw", "replay", "shrink", "validate", "export")


class GuessingGroup(click.Group):
    """A group that answers an unknown command by its meaning. Click's own suggestion only looks at the spelling."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Raise click.UsageError with advice for a known guess."""
        is_unknown = not ctx.resilient_parsing and self.get_command(ctx, args[0]) is None
        if is_unknown and (advice := self._advise(ctx, *args)):
            raise click.UsageError(f"No such command {args[0]!r}. {advice}")
        return super().resolve_command(ctx, args)

    def _advise(self, ctx: click.Context, guess: str, *rest: str) -> str | None:
        if guess == "help":
            return _suggest([*ctx.command_path.split()[1:], *rest, "--help"])
        if ctx.parent is not None:
            return _suggest([str(self.name), "show", guess, *rest]) if _is_file(guess) else None
        if guess in TRACE_COMMANDS and (not rest or _is_file(rest[0])):
            return _suggest(["trace", guess, *rest])
        if guess == "export":
            return _suggest(["tlc", rest[0], "--write-spec", "FOLDER"])
        if guess in ("new", "init", "copy"):
            return "To start an algorithm, copy one of the files that `precede list ks` names."
        return _suggest(*([*command.split(), *rest] for command in MEANT[guess])) if guess in MEANT else None


def _is_file(word: str) -> bool:
    """Return whether a word names a file other than that of a model."""
    return ".py" not in word and ("." in word or os.path.isfile(word))


def _suggest(*commands: list[str]) -> str:
    quoted = (f"`{format_command('precede', *words)}`" for words in commands)
    return f"Did you mean {' or '.join(quoted)}?"
