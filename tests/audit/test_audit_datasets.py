"""The steps from which an audit in partitions is built, on Spark and in the tests' substitute for it."""

import numpy as np
import pyarrow as pa
import pytest

from precede.checker.audit.distributed.datasets import Block, build_report
from precede.checker.audit.distributed.partitioning import encode_sort_keys, hash_strings, scatter
from precede.checker.audit.on_spark.datasets import BLOCKS, SparkDataset
from precede.checker.audit.on_spark.frames import Caches, create_frame
from tests.common.support.memory_datasets import MemoryDataset


def sum_by_remainder(cluster):
    blocks = [Block("numbers", n, pa.table({"n": range(300 * n, 300 * n + 300)})) for n in (2, 0, 1)]

    def divide(block):
        return scatter("numbers", block.table, block.table["n"].to_numpy() % 3)

    def add(partition, streams):
        numbers = streams["numbers"]["n"].to_pylist()
        return [build_report(partition, [sum(numbers), numbers == sorted(numbers)])]

    return cluster.create(blocks).map(divide).cache().reduce(add, 3).cache().collect_reports()


def test_rows_arrive_in_the_order_of_their_sources():
    assert sum_by_remainder(MemoryDataset()) == [(0, [134550, True]), (1, [134850, True]), (2, [135150, True])]


@pytest.mark.external
def test_spark_gives_the_same(spark):
    with Caches() as caches:
        cluster = SparkDataset(create_frame(spark, BLOCKS.empty_table()), caches)
        assert sum_by_remainder(cluster) == sum_by_remainder(MemoryDataset())


def test_sort_keys_order_negative_numbers_and_zeros():
    rng = np.random.default_rng(0)
    times = rng.choice([-np.inf, -2.5, -1e-300, -0.0, 0.0, 3.0, np.inf], 200)
    lines = rng.choice([-(2**63), -256, 0, 256, 2**63 - 1], 200)
    order = np.argsort(encode_sort_keys([times, lines]), kind="stable").tolist()
    assert order == sorted(range(200), key=lambda row: (times[row], lines[row]))


def test_the_hash_of_a_string_does_not_depend_on_its_array():
    hashes = hash_strings(pa.chunked_array([["a", "", None], ["é", "a"]])).tolist()
    assert hashes[2] == -1 and hashes[0] == hashes[4] and len(set(hashes)) == 4
    assert hash_strings(pa.array(["x", "é", ""])[1:]).tolist() == [hashes[3], hashes[1]]
