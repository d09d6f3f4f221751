"""Compare the inputs of an audit (`runner.describe_inputs`) with those that its output folder has stored."""

from typing import Any

from precede.checker.core.trace.values import printable

ORIGIN_CHANGES = {
    "tool": "another version of precede began it",
    "names": "the logs or the model are named by other paths",
    "touched": "a log was written or replaced",
}


def find_other_input(stored: dict[str, Any], inputs: dict[str, Any]) -> str | None:
    """Return the first difference in the logs or settings, in words, or None."""
    if isinstance(stored.get("logs"), list):
        for before, log in zip(stored["logs"], inputs["logs"], strict=False):
            if before != log and isinstance(before, dict) and before.get("path") == log["path"]:
                return f"{printable(log['path'])} changed"
    names = sorted({*stored, *inputs} - {"origin", "user_code"})
    return next((f"`{printable(name)}` changed" for name in names if stored.get(name) != inputs.get(name)), None)


def explain_other_origin(stored: dict[str, Any], inputs: dict[str, Any]) -> str | None:
    """Return why the stored results may differ from those that this audit would compute, or None."""
    origin = stored.get("origin")
    for name, value in inputs.get("origin", {}).items():
        if not isinstance(origin, dict) or origin.get(name) != value:
            return ORIGIN_CHANGES[name]
    return find_other_input(stored, inputs)
