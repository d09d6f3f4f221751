"""The pages of `--help` and `-h`: their layout, their examples, and the options that the short page shows."""
