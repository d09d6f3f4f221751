"""`precede explore`, which stores the state space of a model as Parquet tables, and `precede query`, for SQL on them.

A query prints a table if no other output was asked for, or else the CSV or the JSON whose file is "-".
"""

from typing import Any

import click

from precede.checker.api.exploration import ExploreOptions, run_exploration
from precede.checker.api.sql_query import QueryOptions, run_query
from precede.checker.support.errors import HOLDS, UsageError
from precede.checker.support.outputs import STDOUT
from ..common.declared_options import declared_options
from ..common.options import (
    json_option,
    model_argument,
    reject_options,
    reject_other_options,
    run_options,
    write_json,
)
from ..common.result_output import report, run_and_report, run_job


@click.command()
@model_argument
@declared_options(ExploreOptions)
@run_options
@json_option
def explore(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Explore every run of MODEL within a bound on Spark, into Parquet tables for `precede query`.

    Verdicts, counts and lengths of counterexamples are those of `precede check`. Each level of the search is written
    completely or not at all, so after Ctrl-C, a limit or a crash the same command resumes the search.
    """  # fmt: skip
    return run_and_report(run_exploration, ExploreOptions(**values), trace_target, json_target)


@click.command()
@click.argument("folder", metavar="DIR")
@click.argument("sql", metavar="SQL", required=False)
@click.option("--tables", is_flag=True, help="Only list the tables and their columns.")
@declared_options(QueryOptions)
@json_option
def query(tables: bool, csv: str | None, json_target: str | None, **values: Any) -> int:
    """Run a query in Spark's SQL on the exploration in DIR; nothing there is changed.

    The tables are states, locals, model_states, packets, steps and levels; `--tables` lists their columns.
    """  # fmt: skip
    if tables:
        from precede.checker.spark.explore.folder import read_problem
        from precede.checker.spark.explore.queries import describe_tables
        from precede.checker.spark.storage import parse_storage_path

        reject_other_options("--tables, which runs no query", "tables", "folder")
        read_problem(parse_storage_path(values["folder"], "DIR"))  # other folders do not have these tables
        click.echo(describe_tables())
        return HOLDS
    options = QueryOptions(csv=None if csv == STDOUT else csv, **values)
    if csv == json_target == STDOUT:
        raise UsageError("--csv - and --json - both want standard output")
    wants_data = csv is not None or json_target is not None
    writes_only_parquet = options.parquet is not None and not wants_data
    if writes_only_parquet:
        reject_options("--csv or --json: --parquet writes all rows, unless the query has a LIMIT", "rows")
    result = run_job(run_query, options, json_target=json_target)
    for note in result.notes:
        click.echo(f"note: {note}", err=True)
    if options.parquet is not None:
        click.echo(f"{result.computed:,} rows written to {options.parquet}", err=STDOUT in (csv, json_target))
    if writes_only_parquet:
        return HOLDS
    if not wants_data:
        report(result)
    if csv == STDOUT:
        click.echo(result.as_csv(), nl=False)
    write_json(json_target, result.as_json())
    if not result.complete:
        click.echo(f"only the first {len(result.rows):,} rows; --rows N gives more", err=True)
    return HOLDS
