"""Audits the manual's shop, which runs on a real Redis and is traced by the OpenTelemetry SDK."""

import runpy
import shutil
from pathlib import Path

import pytest

import precede

SHOP = Path(__file__).parents[2] / "docs" / "guides" / "shop.py"


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not installed")
@pytest.mark.parametrize("setup", ["healthy", "sharded", "competing", "redelivery", "pool"])
def test_the_audit_names_every_order_that_the_shop_applied_out_of_sequence(tmp_path, setup):
    spans = tmp_path / "spans.json"
    recorded = set(runpy.run_path(str(SHOP))["run_shop"](setup, spans))
    result = precede.audit(spans, key="order.id", skew=0 if setup == "competing" else None)  # all share this clock
    named = {*result.keys["early"], *result.keys["race"]}
    if setup in ("healthy", "sharded"):
        assert (recorded, named, result.exit_code) == (set(), set(), 0)
        assert result.as_json()["ordered_pairs_total"] == 20 * 3
    else:
        assert recorded and recorded <= named and result.exit_code == 12
    if setup == "redelivery":
        assert recorded == named == {"o3", "o13"}
        assert precede.audit(spans, key="order.id", attempt="first").holds
