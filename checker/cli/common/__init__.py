"""What the commands share: options such as --json, shell completion, and the printing of a job's result."""
