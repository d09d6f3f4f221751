"""Fixtures of the runtime's tests."""

import pytest

from tests.common.support.nodes import Ports


@pytest.fixture
def ports():
    reserved = Ports()
    yield reserved
    for each in reserved.sockets.values():
        each.close()
