"""Takes the runs of one size. Samples share nothing, so they give the same results in any order and in any process."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from precede.checker.core.trace.plan import Phase, Plan
from precede.checker.core.vacuity import REQUIRED_EVENTS
from .calls import ChangedState
from .player import Player, Stalled
from .random_plans import Trial
from .sizes import SMALL_CROWDS, Size
from .subject import CUT_OFF, FAILURES, Subject, discard
from .work import NO_LIMIT, Line, OutOfWork, WorkMeter

OVERDRAFT, MAX_OVERDRAFT = 1, 2_000_000
"""To finish a run, a size may exceed its work by this share, and by no more than that."""
MIN_RUN_WORK = 300_000
LEAST_RUN_COST = 1500
"""It takes time to draw a run, even if the bounds allow it hardly a step."""
PUMP_SHARE, WITHHOLDING_PUMP_SHARE = 0.9, 0.45
"""Of the work that is left, a pump may use this share. If it withholds packets, these have yet to arrive."""
MIN_ENDINGS, MAX_ENDINGS = 3, 200
"""A trial takes endings until they have cost as much as its opening."""
STALLED = "a run neither came to rest nor repeated a state"


@dataclass
class Sample:
    """The `runs` of a size that have got a verdict, with the most `sends`, `steps`, `backlog` and `crashes` of one.

    `backlog` counts the messages of one sender that one process awaits. `failing` is a plan that seems to fail, and
    `stopped` says why some run has no verdict, unless it was for lack of work.
    """

    size: Size
    runs: int = 0
    sends: int = 0
    steps: int = 0
    backlog: int = 0
    crashes: int = 0
    failing: Plan | None = None
    refuses_sends: bool = False
    program_seed: int = 0
    """That of the last run."""
    is_slow: bool = False
    """Whether that plan has only met a call that takes long, and that may never return."""
    stopped: str | None = None
    evaluated: Counter[str] = field(default_factory=Counter)
    """For each property, the instances that could have violated it."""
    lines: set[Line] = field(default_factory=set)
    """Those of the user's code that have run."""


def take_sample(subject: Subject, size: Size, seed: int, poll: Callable[[Sample, int], None]) -> Sample:
    """Take runs until one seems to fail. `poll` gets the sample and the sends of the present run, and may raise."""
    sampler = _Sampler(subject, size, poll)
    with subject.calling(sampler.meter):
        number = 0
        while not sampler.sample.failing and sampler.has_work(number):
            sampler.take_trial(Trial(subject, size, seed, number))
            number += 1
    sampler.sample.lines = {line for line in sampler.meter.lines if line[0] in subject.code.files}
    return sampler.sample


class _Sampler:
    def __init__(self, subject: Subject, size: Size, poll: Callable[[Sample, int], None]) -> None:
        self._subject, self._size, self.sample = subject, size, Sample(size)
        self._player: Player | None = None
        self._refusal_counts = Counter[str]()
        self.meter = WorkMeter(lambda: poll(self.sample, self._player.run.sends if self._player else 0))

    def has_work(self, trials: int) -> bool:
        """Return whether a further run is due."""
        if self._size.runs is None:
            return max(self.meter.used, LEAST_RUN_COST * max(trials, self.sample.runs)) < self._size.work
        return self.sample.runs < self._size.runs and trials < 2 * self._size.runs

    def _count_work_left(self) -> float:
        size = self._size
        most = size.work + min(OVERDRAFT * size.work, MAX_OVERDRAFT)
        return max(MIN_RUN_WORK, most - (self.meter.used if size.runs is None else 0))

    def take_trial(self, trial: Trial) -> None:
        """Play an opening, and then endings on forks of it."""
        meter, size, opening = self.meter, self._size, trial.draw_opening()
        first_work, last_work = meter.used, meter.used + self._count_work_left()
        self.sample.program_seed = trial.program_seed
        self._subject.seed_program(trial.program_seed)
        base = self._subject.begin_run(size.processes, size.is_fast, meter)
        if size.is_fast and not base.run.calls.is_immutable:
            base.run.calls.refusal_counts = self._refusal_counts
        if not self._play(base, opening, last_work, is_opening=True):
            return
        enough = 2 * meter.used - first_work
        for number in range(MAX_ENDINGS):
            if number and (not self.has_work(0) or (number >= MIN_ENDINGS and meter.used > enough)):
                return
            last_work = max(last_work, meter.used + MIN_RUN_WORK)
            if not self._play(base, trial.draw_ending(opening, number), last_work, is_opening=False):
                return

    def _play(self, player: Player, phases: Sequence[Phase], last_work: float, is_opening: bool) -> bool:
        """Play an opening, or an ending on a fork. Return whether the trial can go on."""
        meter, run = self.meter, player.run
        sends, deliveries = run.sends, run.deliveries
        meter.allow(last_work - meter.used)
        try:
            self._player = player = player if is_opening else player.fork()
            if is_opening:
                player.run.start()
            for phase in phases:
                share = WITHHOLDING_PUMP_SHARE if phase.hold.sources and not phase.hold.period else PUMP_SHARE
                player.play(phase, meter.used + share * (last_work - meter.used))
            if not is_opening:
                player.finish()
                self.sample.runs += 1
            return True
        except CUT_OFF as reason:
            self._note_cut(player, reason)
            return not is_opening
        except ChangedState:
            self.sample.failing = player.plan
            return False
        except FAILURES as failure:
            discard(failure)
            self.sample.failing, self.sample.runs = player.plan, self.sample.runs + 1
            return False
        finally:
            meter.allow(NO_LIMIT)
            self._count(player, player.run.sends - sends, player.run.deliveries - deliveries)

    def _note_cut(self, player: Player, reason: BaseException) -> None:
        run, calls = player.run, player.run.calls
        if not isinstance(reason, OutOfWork):
            self.sample.stopped = STALLED if isinstance(reason, Stalled) else str(reason)
            return
        is_long_call = calls.is_in_call and self.meter.used - calls.charged_work > MIN_RUN_WORK / 2
        # A model may need time that is exponential in the processes. Its first round shows that.
        is_usually_quick = run.bounds.processes <= max(SMALL_CROWDS) or run.sends > run.bounds.processes
        if is_long_call and is_usually_quick and calls.has_small_states:
            self.sample.failing, self.sample.is_slow = player.plan, True

    def _count(self, player: Player, sends: int, deliveries: int) -> None:
        sample, run = self.sample, player.run
        sample.sends, sample.backlog = (
            max(sample.sends, player.judged_sends),
            max(sample.backlog, player.judged_backlog),
        )
        sample.steps, sample.crashes = max(sample.steps, run.steps), max(sample.crashes, len(run.down))
        sample.refuses_sends |= player.has_refused_send
        sample.evaluated += run.evaluated
        run.evaluated.clear()
        for name in run.names & REQUIRED_EVENTS.keys():
            sample.evaluated[name] += sends if REQUIRED_EVENTS[name] == "sends" else deliveries
