"""Tests of running the points of a study (one simulation each) on Spark. Results equal those of a sequential run, each
point is written atomically, and a resumed study runs only the missing points."""

import shutil
import signal
import subprocess
import sys
import time
from contextlib import nullcontext
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

import precede
from precede.checker.simulation.study import job
from precede.checker.simulation.study.job import run_points
from precede.checker.simulation.study.points import Point, point_from_dict, run_point, with_seeds
from precede.checker.simulation.study.studies import STUDIES, StudySettings
from precede.checker.simulation.study.tables import RESULTS, finished_keys, points_folder, read_points, write_point
from precede.checker.simulation.workload import Workload
from precede.checker.support.errors import EnvironmentProblem, ModelError
from precede.models.sa import SA

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

POINTS = [
    point
    for name in ("rst", "jang")
    for point in with_seeds([Point("jang", "base", name, Workload(5, "unicast", warmup=10, measured=60))], 3)
]
KEYS = [point.key for point in POINTS]


def stable_rows(out: Path) -> list[dict[str, object]]:
    """Return the stored rows without the timings, which differ from run to run."""
    return [
        {k: v for k, v in row.items() if k not in ("kernel_seconds", "drawing_seconds")}
        for row in read_points(out, KEYS)
    ]


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the results of all points, computed sequentially in this process."""
    out = tmp_path_factory.mktemp("whole")
    points_folder(out).mkdir()
    for point in POINTS:
        write_point(out, run_point(point))
    return out


@pytest.mark.slow
def test_points_run_on_spark_and_only_those_that_are_missing(whole: Path, tmp_path: Path, spark: SparkSession) -> None:
    seen: list[tuple[int, int]] = []
    run_count = run_points(POINTS, tmp_path, session=spark, report=lambda done, every, _: seen.append((done, every)))
    assert run_count == len(POINTS)
    assert stable_rows(tmp_path) == stable_rows(whole)
    assert seen[-1] == (len(POINTS), len(POINTS))
    lost = points_folder(tmp_path) / f"{KEYS[2]}.parquet"
    times = {path: path.stat().st_mtime_ns for path in points_folder(tmp_path).iterdir()}
    lost.unlink()
    (points_folder(tmp_path) / ".half-written").write_bytes(b"PAR1")
    assert run_points(POINTS, tmp_path, session=spark) == 1
    assert stable_rows(tmp_path) == stable_rows(whole)
    assert {p for p in points_folder(tmp_path).iterdir() if times.get(p) != p.stat().st_mtime_ns} == {lost}
    table = spark.read.parquet(points_folder(tmp_path).as_uri())
    assert table.count() == len(POINTS)
    assert table.columns == RESULTS.names
    assert run_points(POINTS, tmp_path) == 0, "nothing is missing, so Spark is not started"


@pytest.mark.parametrize(("name", "first"), [("jang", "base"), ("ks", "delay 0.1 intervals"), ("sa", "delay 0.1 s")])
def test_a_group_is_finished_before_the_next_and_the_heavy_points_go_first(
    name: str, first: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run_order: list[Point] = []
    monkeypatch.setattr(job, "spark_session", lambda *given: nullcontext())
    monkeypatch.setattr(job, "_run", lambda session, missing, *rest: run_order.extend(missing))
    points = StudySettings(name, 0.001, 2).points()
    assert run_points(points, tmp_path) == len(points) == len(run_order)
    groups = [group for group, _ in groupby(run_order, key=lambda point: point.group)]
    assert groups[0] == first and len(groups) == len(set(groups)), "each group is one stretch"
    in_first = [point.cost for point in run_order if point.group == first]
    assert in_first == sorted(in_first, reverse=True)


@pytest.mark.external
def test_a_killed_study_resumes(tmp_path: Path, spark: SparkSession) -> None:
    out = tmp_path / "study"
    command = [sys.executable, "-m", "precede", "study", "jang", "--out", str(out), "--scale", "0.001"]
    command += ["--master", "local[1]"]
    running = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
    while running.poll() is None and len(finished_keys(out)) < 5:
        time.sleep(0.05)
    running.kill()
    assert running.wait() == -signal.SIGKILL
    mtimes = {key: (points_folder(out) / f"{key}.parquet").stat().st_mtime_ns for key in finished_keys(out)}
    everything = StudySettings("jang", 0.001).points()
    assert 5 <= len(mtimes) < len(everything)
    read_points(out, mtimes)
    cheapest = sorted(everything, key=lambda point: point.cost)[:10]
    run_count = run_points([*cheapest, *(p for p in everything if p.key in mtimes)], out, session=spark)
    assert run_count == len({point.key for point in cheapest} - mtimes.keys())
    assert all((points_folder(out) / f"{key}.parquet").stat().st_mtime_ns == at for key, at in mtimes.items())


@pytest.mark.external
def test_a_failing_point_gives_one_error_line_and_keeps_the_others(tmp_path: Path, spark, monkeypatch) -> None:
    monkeypatch.setattr(job, "group_into_tasks", lambda points: [points])  # so that they run one after the other
    bad = Point("jang", "base", "sa", Workload(3, "unicast", warmup=0, measured=5))  # without a threshold
    with pytest.raises(EnvironmentProblem, match="stopped before the study was finished") as caught:
        run_points([POINTS[0], bad], tmp_path, session=spark)
    assert "\n" not in str(caught.value)
    assert finished_keys(tmp_path) == {KEYS[0]}


@pytest.mark.parametrize("name", STUDIES)
def test_points_are_described_by_their_columns(name: str) -> None:
    points = StudySettings(name, 0.01, 2).points()
    assert len({point.key for point in points}) == len(points)
    assert all(point_from_dict(point.as_dict()) == point for point in points)
    assert set(points[0].as_dict()) < set(RESULTS.names)


def test_more_seeds_keep_the_points_of_fewer() -> None:
    fewer, more = ({p.key for p in StudySettings("sa", 0.01, seeds).points()} for seeds in (2, 3))
    assert fewer < more


def test_foreign_files_among_the_points_are_refused(whole: Path, tmp_path: Path) -> None:
    points_folder(tmp_path).mkdir()
    target = points_folder(tmp_path) / f"{KEYS[0]}.parquet"
    target.write_bytes(b"PAR1 and no more")
    with pytest.raises(EnvironmentProblem, match="not a finished point"):
        read_points(tmp_path, KEYS)
    target.write_bytes((points_folder(whole) / f"{KEYS[1]}.parquet").read_bytes())
    with pytest.raises(EnvironmentProblem, match="not the finished point that its name says"):
        read_points(tmp_path, KEYS)


@pytest.fixture
def tally(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """A model that imports `rule.py`, in a working folder that is not that of Spark's workers."""
    shutil.copytree(Path(__file__).parents[1] / "cases" / "spark" / "tally", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    return "tally.py:Tally"


@pytest.mark.external
def test_a_comparison_in_a_session_has_the_local_rows_and_errors(spark, tally: str) -> None:
    def compare(names, **options):
        rows = precede.study_compare(names, processes=4, seeds=1, warmup=9, measured=20, **options).rows
        return [row | {"processor_seconds": None} for row in rows]

    for names in ([tally, "ks+KS-10b"], [SA(K=6)]):
        assert compare(names, spark=spark, out="there") == compare(names)
    Path("rule.py").write_text("def caught_up(needed, seen):\n    return 1 / (len(seen) - 4)\n")
    with pytest.raises(ModelError, match="ZeroDivisionError"):
        compare(tally, spark=spark)


@pytest.mark.external
def test_an_audit_in_a_session_sees_an_edit_of_its_model(spark, tally: str) -> None:
    Path("log.txt").write_text("a sends m1 to b\na sends m2 to b\nb delivers m1\nb delivers m2\n")
    assert precede.audit("log.txt", model=tally, spark=spark).exit_code == 0
    Path("rule.py").write_text("def caught_up(needed, seen):\n    return False\n")
    assert precede.audit("log.txt", model=tally, spark=spark).exit_code == 12
