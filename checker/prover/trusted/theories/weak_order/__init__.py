"""A theory."""
