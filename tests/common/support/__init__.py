"""Tools for tests: servers, browsers, sessions and mutations."""
