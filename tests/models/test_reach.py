"""Regression test of the search of global states: a model, in its default reading, is explored completely with 3
processes and 4 sends, and has the known counts. test_default_checks.py decides every model as `precede check` does.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.search.explicit.explore import explore
from precede.models.catalog import CATALOG

TOO_LARGE = (
    "birman-joseph-stable",
    "mostefaoui-raynal",
    "abcast",
    "lamport",
    "no-waiting",
    "eager-relay",
    "majority-echo",
    "flooding",
)
"""The models whose control messages, such as acknowledgements, create too many states for this bound."""

COUNTS = {
    "separators": (182_663, 358_802),
    "kimkim": (9_305, 23_469),
    "differential-clocks": (128_486, 450_264),
    "partisan": (10_301, 19_974),
    "null": (363_945, 995_367),
    "hybrid-buffering": (1_060_132, 3_461_544),
    "cykas": (105_619, 288_270),
    "isolated-buffers": (56_497, 129_702),
    "oracle": (156_000, 352_785),
    "serialised-multicast": (3_347_325, 10_265_535),
    "rst": (156_000, 352_785),
    "ks": (156_000, 352_785),
    "jang": (156_000, 352_785),
    "gk": (2_116_306, 4_165_602),
    "sa": (156_000, 352_785),
    "ks-hardware": (156_000, 352_785),
    "ks-lookahead": (439_722, 1_266_036),
    "ks-complement": (156_000, 352_785),
    "ks-sender-once": (156_000, 352_785),
    "ks-sparse": (156_000, 352_785),
    "gk-ks": (2_116_306, 4_165_602),
    "sa-mixed": (156_000, 352_785),
    "sa-phases": (10_085, 19_518),
    "ks-dynamic": (1_644, 2_720),
    "ks-differences": (213_897, 508_305),
    "ks-clock": (156_000, 352_785),
    "ks-sequence": (213_897, 508_305),
    "ks-broadcast": (9_305, 23_469),
    "serialised-broadcast": (174_267, 561_372),
    "synchronous": (1_201, 1_320),
    "chains-two": (156_000, 352_785),
    "centralised": (137_797, 280_371),
    "hierarchical": (167_244, 333_573),
    "ses": (156_000, 352_785),
    "bss": (9_305, 23_469),
    "bss-groups": (156_000, 352_785),
    "bss-changed": (957_346, 3_078_027),
    "birman-joseph": (310_125, 887_277),
    "psync": (9_305, 23_469),
    "psync-requests": (356_072, 1_560_096),
    "prs": (156_000, 352_785),
    "mattern-fuenfrocken": (124_043, 373_470),
}
"""Distinct states and transitions."""


@pytest.mark.sample(2, always=("ks",))
@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in CATALOG if name not in TOO_LARGE])
def test_a_model_has_the_known_counts_and_its_claims_hold(name: str) -> None:
    loaded = load_model(name)
    bounds = Bounds(3, 4, None, loaded.model.load, loaded.model.channel)
    claims = type(loaded.model).claims
    result = explore(ModelCalls(loaded, bounds), bounds, claims)
    assert (result.verdict, (result.distinct_states, result.transitions)) == ("holds", COUNTS[name])
