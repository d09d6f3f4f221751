"""The command `precede`, which is also `python -m precede`."""

import gc
import os
import sys

from precede.checker.support.dependencies import explain_missing_package
from precede.checker.support.errors import EnvironmentProblem


def main() -> None:
    """Run the command line, or say which of its packages is missing."""
    gc.disable()  # imports leave little garbage, but would start some fifty collections
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy's import would start threads that only spin
    try:  # `cli` imports click, so it cannot report that package as missing itself
        from precede.checker.cli import main as run_command_line
    except ModuleNotFoundError as error:
        if not (explanation := explain_missing_package(error)):
            raise
        print(f"precede: {explanation}", file=sys.stderr)
        sys.exit(EnvironmentProblem.exit_code)
    finally:
        gc.enable()
    run_command_line()


if __name__ == "__main__":
    main()
