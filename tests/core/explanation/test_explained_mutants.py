"""Plants mistakes in models in users' styles. Each report must be true of its run, and most must quote the mistake."""

import re
from collections import Counter
from itertools import islice

import pytest

from tests.common.support.report_claims import RecordedRun, find_false_claims, report_lines
from tests.common.support.sampling import SEED, scale_budget
from tests.common.support.violating_mutants import MODELS, find_violating_mutants


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_every_sentence_of_a_report_is_true_of_its_run(name, tmp_path):
    found = list(islice(find_violating_mutants(name, tmp_path, SEED + 1), scale_budget(6)))
    false = {change: claims for change, model, trace in found if (claims := find_false_claims(model, trace))}
    assert false == {} and len(found) >= 2


@pytest.mark.slow
def test_the_mutated_line_is_quoted(tmp_path):
    """An omitted statement cannot be quoted. Then the report must name its step, or what it would have assigned."""
    tally = Counter()
    for name in MODELS:
        for change, model, trace in islice(find_violating_mutants(name, tmp_path), scale_budget(5)):
            line, statement, wrong = re.fullmatch(r"line (\d+): (.*) -> (.*)", change, re.DOTALL).groups()
            report = "\n".join(report_lines(trace)[1:])
            run, loss = RecordedRun(model, trace), trace.lost_dependency
            if wrong == "pass":
                target = re.findall(r"[a-zA-Z_]\w*", re.sub(r"\[[^'\]]*\]|\.\w+\(.*| \S?= .*", "", statement))[-1]
                is_in_named_step = bool(loss) and int(line) in run.lines[loss.step]
                outcome = "omitted", is_in_named_step or bool(re.search(rf"\b{target}\b", report))
            else:
                first_line = max(number for number in run.firsts if number <= int(line))
                outcome = "changed", any(f".py:{number}:" in report for number in (line, first_line))
            tally[outcome] += 1
            print(*outcome, name, change, *([] if outcome[1] else [f"\n{report}"]))
    print(tally)
    for kind in ("changed", "omitted"):
        assert tally[kind, True] >= max(20, 4 * tally[kind, False])
