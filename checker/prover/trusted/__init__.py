"""The code that a proof trusts: a bug here can make a wrong model "proved". See docs/internals/trusted-base.md."""
