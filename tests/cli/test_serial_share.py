"""Tests of the measurement of a check's serial share. They assert no times."""

import pytest

from precede.checker.cli.serial_share import measure_serial_share
from precede.checker.support.errors import UsageError
from precede.checker.support.portable import cpu_count

pytestmark = [pytest.mark.slow, pytest.mark.skipif(cpu_count() < 2, reason="workers need a second core")]


def test_a_second_run_finds_all_its_replies_and_the_verdicts_of_one_worker():
    assert len(measure_serial_share(["ks", "--sends", "5"], rounds=1)) == 1


def test_a_check_without_workers_is_refused():
    with pytest.raises(UsageError, match="starts no workers"):
        measure_serial_share(["ks", "--sends", "1"])
