"""Tests that `prove` proves each algorithm in every coding style of the `provable_*` modules, without hints.

Those modules write the same algorithms with different Python constructs. A hint is a candidate invariant that the user
supplies; here the prover must find every invariant itself.
"""

import pytest

from precede import prove
from precede.models import Model
from tests.common.fixtures import provable_counters, provable_groups, provable_habits, provable_logs, provable_sets

VARIANTS = {
    name: form
    for module in (provable_counters, provable_sets, provable_logs, provable_groups, provable_habits)
    for name, form in vars(module).items()
    if isinstance(form, type) and issubclass(form, Model) and form.start is not Model.start
}


@pytest.mark.slow
@pytest.mark.parametrize("name", VARIANTS)
def test_every_coding_style_is_proved(name):
    found = prove(VARIANTS[name], sends=2)
    assert found.proved, found
