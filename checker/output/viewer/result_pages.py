"""The page that `--html` writes for the result of an audit or a comparison."""

from precede.checker.analyses.comparison_report import ComparisonReport
from precede.checker.audit.output.report import AuditResult
from .audit_report import render_audit_page
from .comparison import build_comparison
from .html_builder import render_page


def render_result_page(result: AuditResult | ComparisonReport) -> str:
    """Return the report of an audit of whole logs, or the run to the first difference of a comparison that has one."""
    if isinstance(result, AuditResult):
        assert result.details is not None
        return render_audit_page(result.details)
    assert result.trace is not None
    document = build_comparison(result.trace, result.models, result.explanation)
    return render_page([document], document["called"])
