"""Build the precompiled kernels that ship with the package: `python -m precede.checker.cli.build_kernels`."""
