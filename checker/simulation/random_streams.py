"""Reproducible random numbers: one stream per seed, process and purpose, and delays computed by hashing a counter.

A simulation must give every algorithm the same workload. With separate streams, drawing more send times changes no
destination or delay. Packets that an algorithm adds, such as acknowledgements, get their delays from a hash instead, so
they use up no stream, and Python and compiled code agree on them.
"""

# mypy: disable-error-code="no-any-return"

import math

import numpy as np

from precede.checker.support.native.arrays import Floats, Integer, Word
from precede.checker.support.native.kernels import kernel

INTERVALS, COUNTS, DESTINATIONS, DELAYS, DEPENDENCES = range(5)
"""What a stream is for: the times between sends, the numbers of destinations, the destinations, the network delays, and
whether a send depends on the event before it."""

EXPONENTIAL, CONSTANT, UNIFORM, HEAVY = range(4)
DISTRIBUTIONS = {"exponential": EXPONENTIAL, "constant": CONSTANT, "uniform": UNIFORM, "heavy": HEAVY}
"""The distributions by name. "uniform" ranges from 0 to twice the mean. "heavy" is Pareto with shape 2.1, which has a
finite mean and variance, but whose largest values lie far from the mean."""
PARETO_SHAPE = 2.1


def make_stream(seed: int, process: int, purpose: int) -> np.random.Generator:
    """Return an independent Philox generator, keyed by a hash of the seed, the process and the purpose."""
    return np.random.Generator(np.random.Philox(np.random.SeedSequence([seed, process, purpose])))


@kernel
def hash_triple(a: int, b: int, c: int) -> Word:
    """Hash three integers to 64 bits, applying the SplitMix64 finaliser after each."""
    x = mix64(np.uint64(0x9E3779B97F4A7C15), np.int64(a))
    return mix64(mix64(x, np.int64(b)), np.int64(c))


@kernel
def mix64(x: Word, y: Integer) -> Word:
    """Mix the integer `y` into the 64-bit hash `x`."""
    x = (x ^ np.uint64(y)) + np.uint64(0x9E3779B97F4A7C15)
    x = (x ^ (x >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    x = (x ^ (x >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return x ^ (x >> np.uint64(31))


@kernel
def inverse_cdf(u: float, shape: int, mean: float) -> float:
    """Return the `u`-quantile (0 <= u < 1) of the distribution `shape` with the given mean."""
    if shape == EXPONENTIAL:
        return -math.log1p(-u) * mean
    if shape == UNIFORM:
        return 2 * u * mean
    if shape == HEAVY:
        return mean * (PARETO_SHAPE - 1) / PARETO_SHAPE * (1 - u) ** (-1 / PARETO_SHAPE)
    return mean


@kernel
def draw_extra_delay(seed: int, channel: int, count: int, shape: int, mean: float) -> float:
    """Return the delay of a channel's `count`-th packet that is not in the workload, such as a signal."""
    u = float(hash_triple(seed, channel, count) >> np.uint64(11)) / (1 << 53)  # a float holds 53 bits exactly
    return inverse_cdf(u, shape, mean)


def draw_samples(generator: np.random.Generator, size: int, shape: str, mean: float) -> Floats:
    """Draw `size` values from the distribution `shape` with the given mean."""
    u = generator.random(size)
    if shape == "exponential":
        return -np.log1p(-u) * mean
    if shape == "uniform":
        return 2 * u * mean
    if shape == "heavy":
        drawn: Floats = mean * (PARETO_SHAPE - 1) / PARETO_SHAPE * (1 - u) ** (-1 / PARETO_SHAPE)
        return drawn
    return np.full(size, mean)
