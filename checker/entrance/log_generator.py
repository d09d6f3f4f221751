"""`python -m precede.log_generator FILE` writes a log of any size with planted violations, to try an audit on."""

from precede.checker.audit.log_generator import main

if __name__ == "__main__":
    main()
