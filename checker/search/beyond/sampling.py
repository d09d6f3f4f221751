"""Takes the samples of a problem, size by size, until one fails. A forked worker takes them ahead of time.

The worker begins with the first size. When the main process needs the results, it begins with the last, and they meet.
The results are read in the order of the sizes, so they do not depend on who has taken which.
"""

import gc
import pickle
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from functools import cached_property
from typing import TYPE_CHECKING, Any

from precede.checker.core.external import ProgramError
from precede.checker.core.limits import LimitMonitor, Limits, record_early_stop
from precede.checker.core.problem import Problem
from precede.checker.support.errors import ImpureModel, ModelError, PropertyError, Stop
from precede.checker.support.pool_worker import PRINTED
from precede.checker.support.portable import can_fork, limit_memory, worker_count
from precede.checker.support.process_pool import MAX_GENERATED, ForkedWorker
from precede.checker.support.progress import counted
from .result import Samples
from .sample import Sample, take_sample
from .sizes import Size, choose_sizes
from .subject import Subject

if TYPE_CHECKING:
    from .counterexample import Found

MAX_WORKER_BYTES = 4 * 2**30
"""The address space of the worker. It runs a model that may yet be refuted, and whose states may grow without bound."""
POLL_SECONDS = 0.1

OnText = Callable[[str], None]


class _GivenUp(Stop):
    """Ends a sample whose result is not needed now."""


class Sampling:
    """The samples of a problem. `close` ends its worker.

    The runs have one of these numbers of `processes`, or the problem's, and exceed nothing that the model declares.
    `declared` has further such limits. `effort` multiplies their work. With `runs`, so many are taken, whatever their
    work.
    """

    def __init__(
        self,
        problem: Problem,
        processes: Iterable[int] | None = None,
        seed: int = 0,
        runs: int | None = None,
        effort: float = 1,
        declared: Mapping[str, int] | None = None,
    ) -> None:
        self._subject, self._seed = Subject(problem, processes, declared), seed
        self._effort, self._runs = effort, runs
        self.samples = Samples(self._subject)
        self._worker: ForkedWorker | None = None
        self._results: dict[int, Sample] = {}
        """By the index of their size. The first `_decided` have been read; the worker has taken `_answered`."""
        self._decided = self._answered = 0

    @cached_property
    def _sizes(self) -> list[Size]:
        return choose_sizes(self._subject, self._effort, self._runs)

    def start_worker(self) -> None:
        """Begin the samples on a second processor, if there is one. Z3's thread for signals rules that out."""

        def generate() -> Iterator[bytes]:
            limit_memory(MAX_WORKER_BYTES)
            gc.enable()
            for size in self._sizes:
                yield pickle.dumps(take_sample(self._subject, size, self._seed, lambda *_: None))

        if worker_count() > 1 and can_fork() and not self._subject.problem.calls.program:
            self._worker = ForkedWorker(generate)

    def close(self) -> None:
        """End the worker."""
        if self._worker:
            self._worker.stop()
            self._worker = None

    def take(self, limits: Limits, on_text: OnText, only_small: bool = False) -> Samples:
        """Take the samples that are left, or `only_small` ones. Errors of the user's code are recorded, not raised."""
        samples = self.samples
        with LimitMonitor(limits, None) as watch, record_early_stop(watch):
            self._watch, self._on_text = watch, on_text
            count = sum(not (only_small and size.is_large) for size in self._sizes)
            while self._decided < count and not samples.is_final and not watch.is_interrupted():
                try:
                    self._advance(count)
                except _GivenUp:
                    continue
                except (ModelError, PropertyError, ProgramError) as error:
                    samples.error = error
        if not samples.is_final and (self._decided < count or (watch.reason and watch.reason.is_aborted)):
            samples.stopped = watch.reason
        if not samples.has_failed:
            self._subject.seed_program(0)
        if samples.is_final or self._decided == len(self._sizes):
            self.close()
        return samples

    def _advance(self, count: int) -> None:
        """Read the next of the first `count` results if it is there, and else work towards it."""
        self._collect()
        missing = [index for index in range(self._decided, count) if index not in self._results]
        if program := self._subject.problem.calls.program:
            # A program's replies may reveal that precede has misunderstood it; the sample then starts again.
            program.retry(lambda: self._decide(self._take(self._sizes[self._decided])))
            self._decided += 1
        elif self._decided in self._results:
            self._decide(self._results[self._decided])
            self._decided += 1
        elif self._worker is None or self._answered > self._decided:
            self._results[self._decided] = self._take(self._sizes[self._decided])
        elif missing[-1] > self._answered:
            self._results[missing[-1]] = self._take(self._sizes[missing[-1]], is_ahead=True)
        else:
            self._on_text(self._describe_progress(self._sizes[self._decided]))
            self._collect(POLL_SECONDS)

    def _collect(self, seconds: float = 0) -> None:
        """Read the worker's results. What it has printed is lost, so the main process repeats that sample."""
        for reply in self._worker.read(seconds) if self._worker else ():
            if reply != PRINTED:
                self._results[self._answered] = pickle.loads(reply)
            self._answered += 1
        if self._worker and (not self._worker.is_alive or self._answered >= MAX_GENERATED):
            self.close()

    def _describe_progress(self, size: Size) -> str:
        done = f"{len(self._results.keys() | range(self._decided))} of {len(self._sizes)} sizes"
        return f"beyond the bound: {done}; {size.processes} processes" + f", {size.mark:,} sends" * size.is_large

    def _take(self, size: Size, is_ahead: bool = False) -> Sample:
        def poll(sample: Sample, sends: int) -> None:
            self._on_text(f"{self._describe_progress(size)}: run {sample.runs + 1:,} has {counted(sends, 'send')}")
            self._collect()
            unread = filter(None, map(self._results.get, range(self._decided, self._answered)))
            if self._watch.must_stop(0, 0, 0, 0) or (is_ahead and any(found.failing for found in unread)):
                raise _GivenUp

        return take_sample(self._subject, size, self._seed, poll)

    def _decide(self, sample: Sample) -> None:
        """Add a sample to the result, with the verdict on its failing plan. Raises the error of a failing run."""
        subject, size = self._subject, sample.size
        if sample.failing and not self._fit_to_model(size.processes):
            fitted = size._replace(processes=subject.fit_processes(size.processes, size.is_fast))
            if all(taken.size[:3] != fitted[:3] for taken in self.samples.taken):
                self._decide(self._take(fitted))
            return
        found = self._confirm(sample)
        if isinstance(found, ModelError | PropertyError | ProgramError):
            self.samples.taken.append(sample)
            raise found
        if found or not sample.failing or sample.is_slow or subject.problem.calls.program:
            self.samples.taken.append(sample)
            self.samples.violation = found
        elif size.is_fast and not subject.is_copying:
            # A call has changed its state, and then refused. So no result of a run in place counts.
            subject.is_copying, self._results, self._decided = True, {}, 0
            self.samples.taken.clear()
            self.close()
            raise _GivenUp
        else:
            self.samples.taken.append(sample)
            raise ImpureModel(f"{type(subject.model).__name__} fails in a sampled run, but not when that is repeated")

    def _confirm(self, sample: Sample) -> Found | None:
        if sample.failing is None:
            return None
        from .counterexample import Confirmation  # most checks have no counterexample

        confirmation = Confirmation(self._subject, self._on_text, self._watch.is_interrupted)
        self._subject.seed_program(sample.program_seed)
        self._watch.finished = True  # a limit ends the shrinking, but must not cost the verdict
        try:
            return confirmation.confirm(sample.failing, sample.size.is_fast)
        finally:
            self._watch.finished = False

    def _fit_to_model(self, processes: int) -> bool:
        """Return whether the model is made for so many processes. If not, no later sample has them, or more."""
        subject, own = self._subject, self._subject.problem.bounds.processes
        if processes == own or (processes in subject.process_counts and subject.can_run(processes)):
            return True
        if processes < own:
            subject.process_counts = [count for count in subject.process_counts if count > processes]
        elif processes in subject.process_counts:
            refused = next((count for count in range(own + 1, processes) if not subject.can_run(count)), processes)
            subject.process_counts = [count for count in subject.process_counts if count < refused]
            self.samples.refused_processes = refused
        return False


@contextmanager
def open_sampling(problem: Problem, **options: Any) -> Iterator[Sampling]:
    """Provide a `Sampling` with these options, whose worker runs until the block ends."""
    with closing(Sampling(problem, **options)) as sampling:
        sampling.start_worker()
        yield sampling


def sample_beyond(problem: Problem, on_text: OnText = lambda text: None, **options: Any) -> Samples:
    """Take all samples of a problem within its limits. The options are those of `Sampling`."""
    with open_sampling(problem, **options) as sampling:
        return sampling.take(problem.limits or Limits(), on_text)
