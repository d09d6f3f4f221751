"""The papers' studies: their points, the Spark job that runs them, and their tables and plots. Start at `studies`."""
