"""What the commands share: options such as --json, shell completion, and the printing of a job's result.

An *output target* is the value of --json or --trace: a file name, "-" for standard output, or None if the option was
not given.
"""
