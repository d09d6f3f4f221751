"""Output for people and other tools: the trace viewer, the stepper, the course and interchange formats."""
