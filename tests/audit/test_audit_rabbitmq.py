"""Audits a shop on a real RabbitMQ, traced only by the official instrumentations of pika and aio-pika."""

import subprocess
import venv
from pathlib import Path

import pytest

import precede
from tests.common.support import rabbitmq

APPLICATIONS = Path(__file__).with_name("instrumented")
pytestmark = [
    pytest.mark.external,
    pytest.mark.skipif(not rabbitmq.IS_INSTALLED, reason="Debian's rabbitmq-server is not installed"),
]


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    folder = tmp_path_factory.mktemp("environment")
    venv.create(folder, with_pip=True)
    subprocess.run([folder / "bin/pip", "install", "--quiet", "-r", APPLICATIONS / "requirements.txt"], check=True)
    return folder / "bin/python"


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    with rabbitmq.run_rabbitmq(tmp_path_factory.mktemp("rabbitmq")) as number:
        yield number


def find_reordered(ledger):
    """Return the orders whose steps the application applied out of order."""
    steps = {}
    for order, step in (line.split("-") for line in ledger.read_text().split()):
        steps.setdefault(order, []).append(step)
    return {order for order, applied in steps.items() if applied != sorted(applied)}


@pytest.mark.parametrize("setup", ["healthy", "invoice-first", "competing", "requeue", "overlapping"])
@pytest.mark.parametrize("library", ["pika", "aio-pika"])
def test_the_audit_names_every_order_that_was_applied_out_of_order(python, port, tmp_path, library, setup):
    subprocess.run([python, "-B", APPLICATIONS / "rabbit_shop.py", library, setup, str(port), tmp_path], check=True)
    recorded = find_reordered(tmp_path / "ledger.txt")
    result = precede.audit(tmp_path / "spans.json", key="messaging.conversation_id", skew=0)
    if setup == "healthy":
        assert (recorded, result.exit_code, result.as_json()["evaluated"]) == (set(), 0, 2), result
    elif setup in ("invoice-first", "requeue"):
        assert recorded and recorded == set(result.keys["early"]) and not result.keys["race"], result
    else:  # handlers of the other order may overlap too, and happen to end in the right order
        assert recorded and recorded <= {*result.keys["early"], *result.keys["race"]}, result
