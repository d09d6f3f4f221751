"""Presses Check on a file with an answer to an exercise, without a browser. The exit code is 0 if that solves it."""

import argparse
import sys
from contextlib import closing
from pathlib import Path

from precede.checker.output.course.exercises import read_exercises
from .buttons import press
from .terminal import Terminal


def main() -> int:
    """Print what the playground would show."""
    exercises = read_exercises()
    parser = argparse.ArgumentParser(prog="python -m precede_playground", description=__doc__)
    parser.add_argument("exercise", type=int, choices=range(1, len(exercises) + 1), help="its number")
    parser.add_argument("answer", type=Path, help="the file with the model")
    parser.add_argument("--prove", action="store_true", help="press Prove instead")
    options = parser.parse_args()
    exercise = exercises[options.exercise - 1]
    try:
        source = options.answer.read_text("utf-8-sig")
    except (OSError, UnicodeError) as error:
        parser.error(f"{options.answer} cannot be read: {error}")
    with closing(Terminal({exercise.file: source})) as terminal:
        answer = press("prove" if options.prove else "check", terminal, [exercise.file], exercise)
    print(f"{answer.verdict}. {answer.sentence}".rstrip())
    for output in answer.outputs:
        print(f"\n$ {output.command}\n{output.text.rstrip()}")
    return 0 if answer.kind == "good" else 1


if __name__ == "__main__":
    sys.exit(main())
