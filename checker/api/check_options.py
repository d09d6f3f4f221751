"""The options of `precede check`, and the problem that they describe.

Each `option(...)` of `CheckOptions` is both a flag of the command and a keyword of `precede.check`. The subject of a
check is a model, a program or a replica. The code for the last two is imported only if the options name one.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import Enum
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from precede.checker.core.bounds import CHANNELS, MAX_PROCESSES, MAX_SENDS, Channel
from precede.checker.core.problem import (
    AUTO_SECONDS,
    DEFAULT_PROCESSES,
    DEFAULT_RUNS,
    DEFAULT_SENDS,
    DEFAULT_STARVATION_SENDS,
    DEFAULT_STEPS,
    LARGER_DEFAULT_PROCESSES,
    MAX_STEPS,
    MAX_Z3_PROCESSES,
    SMALLER_DEFAULT_SENDS,
    Problem,
    SearchOptions,
)
from precede.checker.core.problem_options import PROBLEM_FIELDS, AnyModel, ProblemOptions, Property
from precede.checker.core.property_records import DELIVERY, OWN_DEFAULT_SENDS, find_own_bounds
from precede.checker.support.errors import UsageError
from precede.checker.support.options import (
    SEED,
    Duration,
    FilePath,
    Integer,
    Rule,
    Section,
    changed_fields,
    flag_of,
    option,
    option_like,
    refuse_options,
    refuse_other_options,
    validate,
)
from .jobs import LimitOptions

if TYPE_CHECKING:
    from precede.checker.programs import Program
    from precede.checker.replicas.check import ReplicaOptions

Engine = Literal["auto", "histories", "states", "z3"]
SearchOrder = Literal["auto", "bfs", "dfs", "random", "directed"]


class Mode(Enum):
    """What a check does. The value is the flag that selects the mode."""

    EXPLORE = ""
    """The usual check of properties, by a search through the states."""
    SILENCE = "--silence"
    """Measure how long the algorithm can keep a process from sending."""
    SIZES = "--sizes"
    """Measure what the algorithm adds to each message."""
    Z3 = "--engine z3"
    """Let Z3 look for a violation in all runs of a fixed length."""
    DIRECTED = "--search directed"
    """Try random runs that are guided towards bugs."""


# Sets of the fields of `CheckOptions`
_COMMON = {"model", "processes", "sends", "dests", "channel", "settings", "readings", "time_limit", "verbose"}
_BOUNDS_AND_FAULTS = _COMMON | (PROBLEM_FIELDS - {"properties", "scenario"})
_PROGRAM = {"program", "timers", "answer_limit", "atomic"}
_LIMITS = {"max_states", "memory_limit", "workers"}
ACCEPTED = {
    Mode.SILENCE: _COMMON | _LIMITS | {"silence", "groups", "self_addressed", "answer_limit"},
    Mode.SIZES: _BOUNDS_AND_FAULTS | _PROGRAM | _LIMITS | {"sizes", "merge_states"},
    Mode.Z3: _COMMON | {"engine", "steps", "properties", "workers"},
    Mode.DIRECTED: _BOUNDS_AND_FAULTS | _PROGRAM | {"search", "runs", "seed", "properties", "possible", "workers"},
}
"""The fields that each special mode uses. It refuses the others, so that no option is silently ignored."""
PROGRAM_FIELDS = ("program", "merge_states", "black_box", "timers", "atomic", "answer_limit")
REPLICA_FIELDS = ("operations", "writers", "reloads", "known")
MAX_WORKERS = 256

Z3_RULES: dict[str, Rule] = {
    "processes": Integer(2, MAX_Z3_PROCESSES),
    "sends": Integer(1),
    "dests": ("unicast", "multicast", "broadcast"),
    "channel": ("unordered", "fifo", "fifo-delivery"),
}
"""The narrower ranges that --engine z3 accepts for some fields."""


@dataclass(frozen=True, kw_only=True)
class CheckOptions(LimitOptions, ProblemOptions):
    """The options of `precede check`. Raises UsageError for a value out of range, or one that the mode would ignore.

    None selects a default that depends on the model or on the mode. `silence` measures sender starvation: how
    long a sender can be kept waiting while the others send that many messages. Where an integer has no range here, its
    user checks it: `build_program`, `ReplicaBounds` or `measure_starvation`.
    """

    model: AnyModel | None = None  # type: ignore[assignment]  # `program` can take its place
    sends: int | Literal["auto"] | None = option_like(
        ProblemOptions,
        "sends",
        rule=Integer(words=("auto",)),
        help=f"Sends in the whole run, at most; auto goes as far as the limits allow, by default for "
        f"{AUTO_SECONDS} s.  [default: {DEFAULT_SENDS}{OWN_DEFAULT_SENDS}; see also `precede list MODEL`]",
    )  # type: ignore[assignment]
    channel: Channel | Literal["causal"] | None = option_like(
        ProblemOptions,
        "channel",
        rule=(*CHANNELS, "causal"),
        help="What the channels promise; causal is for replicas.  [default: the weakest that the model is made for]",
    )  # type: ignore[assignment]
    possible: tuple[Property, ...] = option_like(
        ProblemOptions,
        "properties",
        keyword="possible",
        metavar="FILE:FUNCTION",
        help="Ask whether a function with the parameters of a property is true in some run, and show a shortest one. "
        "The check fails if there is none; may be repeated.",
    )
    program: str | Path | Sequence[str | Path] | None = option(
        None,
        'A program in any language in place of a model, such as "node node.js". It answers each line of JSON with'
        " one line; `precede node --help` says how.",
        metavar="COMMAND",
        section=Section.PROGRAMS,
    )
    merge_states: bool = option(
        False,
        'Count states as one when the program reports the same "state" in them. Faster, but an incomplete state '
        "can hide bugs.",
        section=Section.PROGRAMS,
    )
    black_box: bool = option(
        False,
        "Never read the variables of a Python program to see which of its states are equal. Slower, but the verdict "
        "does not assume that they are all its state.",
        section=Section.PROGRAMS,
    )
    timers: int | None = option(
        None,
        "How often the program's timer may fire until its process sends or delivers a new message, and how often "
        "its clock may jump.  [default: 1]",
        Integer(),
        "N",
        section=Section.PROGRAMS,
    )
    answer_limit: float | None = option(
        None,
        "How long to wait for one answer of the program, or how much processor time one call of the model may take.  "
        "[default: 5]",
        Duration(),
        "SECONDS",
        section=Section.LIMITS,
    )
    atomic: bool = option(
        False, "The messages that the program delivers in one answer are a set, in no order.", section=Section.PROGRAMS
    )
    replica: type | str | Path | None = option(
        None,
        "A replica class in Python or JavaScript, in place of a model; see `precede node`.",
        metavar="FILE:CLASS",
        section=Section.REPLICAS,
    )
    operations: tuple[str, ...] = option(
        (),
        "The kinds of operations to try, such as set,delete, or all; --sends bounds their number (by default 3).  "
        "[default: the replica's usual ones; with --sends auto or --search random, all]",
        metavar="NAMES",
        section=Section.REPLICAS,
    )
    writers: int | None = option(
        None, "How many of the replicas make operations.  [default: 2]", Integer(), "N", section=Section.REPLICAS
    )
    reloads: int | None = option(
        None,
        "Save and load replicas up to N times, at any moment.  [default: 0, unless --sends auto or --search random]",
        Integer(),
        "N",
        section=Section.REPLICAS,
        keyword="reload",
    )
    known: tuple[str | Path, ...] = option(
        (),
        "Earlier traces, or folders of them. A random search reports only other violations, exits with 0 if it finds "
        "none, and says which of these no longer fail.",
        FilePath(),
        "FILE...",
        section=Section.REPLICAS,
    )
    engine: Engine = option(
        "auto",
        "Explore the histories of single processes, or global states; or let Z3 search all runs of --steps steps "
        "(rst, ks, jang, gk and sa only).",
        get_args(Engine),
        section=Section.SEARCH,
    )
    steps: int | None = option(
        None,
        f"With --engine z3: the most steps of a run.  [default: {DEFAULT_STEPS}]",
        Integer(1, MAX_STEPS),
        "K",
        section=Section.SEARCH,
    )
    fingerprints: bool = option(
        False,
        "Save memory: hold only a 64-bit fingerprint of each global state, and the states on disk.",
        section=Section.SEARCH,
    )
    symmetry: bool = option(
        False,
        "Symmetry reduction: explore only one of the states that differ by a renaming of processes.",
        section=Section.SEARCH,
    )
    assume_symmetry: bool = option(
        False,
        "As --symmetry, but faster: test only on a sample of the calls that the model treats all processes alike."
        " The verdict says so.",
        section=Section.SEARCH,
    )
    no_symmetry: bool = option(
        False,
        "Do not use symmetry reduction. By default a long search uses it if the model's source shows that it treats "
        "all processes alike.",
        section=Section.SEARCH,
    )
    search: SearchOrder = option(
        "auto",
        "bfs finds shortest counterexamples; auto is bfs, with directed runs in its pauses if the check is long. "
        "random and directed try only some runs, so they never say `holds`. They take the same runs; "
        "directed is faster, and also removes processes from a counterexample.",
        get_args(SearchOrder),
        section=Section.SEARCH,
    )
    seed: int = option(
        0, "Seed of the sampled runs, and of --search random and directed.", SEED, "N", section=Section.SEARCH
    )
    walks: int = option(
        SearchOptions.walks, "The number of runs that --search random tries.", Integer(1), "N", section=Section.SEARCH
    )
    runs: int | None = option(
        None,
        "The number of runs to sample beyond the bound, or with --search directed the most to try.  "
        f"[default: as many as take a second or two; with --search directed, {DEFAULT_RUNS}]",
        Integer(1),
        "N",
        section=Section.SEARCH,
    )
    strict: bool = option(
        True,
        "Also sample runs with more sends and processes; one that fails is the verdict. --no-strict searches the bound "
        "alone.",
        section=Section.SEARCH,
    )
    sizes: bool = option(
        False,
        "Instead of checking properties, measure the control information of every distinct packet: in the paper's"
        " own units, and in bytes (4 for a counter, 2 for a process).",
        section=Section.MEASUREMENTS,
    )
    silence: int | None = option(
        None,
        "Instead of checking properties, measure sender starvation: how long a process can be kept from sending "
        "while the others send up to K more messages. --sends then bounds the run before that, by default to "
        f"{DEFAULT_STARVATION_SENDS}.",
        Integer(),
        "K",
        section=Section.MEASUREMENTS,
    )
    verbose: bool = option(
        False,
        "Also show initial states, default readings, all counts, how often each labelled step ran, notes on "
        "the engine, and what the model prints in every call.",
        section=Section.OUTPUT,
    )
    workers: int | None = option(
        None,
        "Use at most N processors; with --program, run at most N instances of it. The result is the same for "
        "every N.  [default: all]",
        Integer(1, MAX_WORKERS),
        "N",
        section=Section.SEARCH,
    )

    def __post_init__(self) -> None:
        mode = self.mode
        validate(self)
        if not self.strict and not self._is_exhaustive:
            raise UsageError(f"--no-strict cannot be used with {mode.value or '--search random'}")
        if mode in ACCEPTED:
            refuse_other_options(self, ACCEPTED[mode], f"cannot be used with {mode.value}")
        if mode is not Mode.Z3:
            refuse_options(self, ["steps"], f"needs {Mode.Z3.value}")
        if mode is not Mode.DIRECTED and not self.samples_beyond:
            refuse_options(self, ["runs"], self._explain_no_samples())
        if self.sends == "auto" and (mode is not Mode.EXPLORE or self.search == "random"):
            raise UsageError(f"--sends auto cannot be used with {mode.value or '--search random'}; give a number")
        if mode is Mode.Z3:
            validate(self, Z3_RULES)

    @property
    def mode(self) -> Mode:
        """The mode that these options select."""
        selected = {
            Mode.SILENCE: self.silence is not None,
            Mode.SIZES: self.sizes,
            Mode.Z3: self.engine == "z3",
            Mode.DIRECTED: self.search == "directed",
        }
        # If several are selected, the first refuses the options of the others, in `__post_init__`.
        return next((mode for mode, is_selected in selected.items() if is_selected), Mode.EXPLORE)

    @property
    def fixed_sends(self) -> int | None:
        """The value of `sends`, with the largest supported bound for "auto"."""
        return MAX_SENDS if self.sends == "auto" else self.sends

    @property
    def smaller_default_sends(self) -> int | None:
        """The model's own default of `sends`, if it has one and no option sets the bound; else None."""
        bound = self.sends, self.processes, self.sends_per_process, self.dests, self.groups, self.scenario
        is_default = all(value is None for value in bound) and not find_own_bounds(self.properties)
        if is_default and self._is_exhaustive and isinstance(self.model, str):
            return SMALLER_DEFAULT_SENDS.get(self.model)
        return None

    @property
    def _is_exhaustive(self) -> bool:
        return self.mode is Mode.EXPLORE and self.search != "random"

    @property
    def samples_first(self) -> bool:
        """Whether a long check may pause for directed runs. A program's calls are too slow for that."""
        # With an engine, an order or a limit on states, the user has asked for one particular search.
        is_free = self.engine == self.search == "auto" and self.max_states is None
        return is_free and self.scenario is None and self.program is None

    @property
    def samples_beyond(self) -> bool:
        """Whether runs beyond the bound are sampled, if none within it fails. A scenario bounds everything."""
        return self.strict and self._is_exhaustive and self.scenario is None

    def _explain_no_samples(self) -> str:
        """Return the end of the message that refuses an option of the samples."""
        if self.search == "random":
            return "cannot be used with --search random, which has --walks instead"
        return f"cannot be used with {'--scenario' if self.strict else '--no-strict'}, which samples no runs"

    @property
    def may_end_sampling_early(self) -> bool:
        """Whether --search directed or random may stop after a violation, and leave other properties undecided.

        It may unless the user has given --property, --runs or --walks.
        """
        return not self.properties and self.runs is None and self.walks == SearchOptions.walks

    @property
    def takes_default_settings(self) -> bool:
        """Whether precede may choose parameters with which short runs execute all steps of a built-in model.

        Measurements are about the model's own parameters, and Z3 keeps them too.
        """
        return self.mode in (Mode.EXPLORE, Mode.DIRECTED)

    @property
    def can_remove_parts(self) -> bool:
        """Whether Minimality can be decided by removing parts of the header, which needs a plain search of a model."""
        is_exhaustive = self._is_exhaustive and self.sends != "auto"
        has_faults = any((self.duplicates, self.losses, self.crashes, self.restarts))
        return is_exhaustive and not has_faults and self.scenario is None and self.program is None

    @property
    def max_steps(self) -> int:
        """The length of the runs that Z3 searches."""
        return self.steps or DEFAULT_STEPS

    @property
    def max_runs(self) -> int:
        """The number of runs that directed search tries."""
        return self.runs or DEFAULT_RUNS

    @cached_property
    def program_model(self) -> Program | None:
        """The program as a model; None without one. Its processes start on first use."""
        given = set(changed_fields(self)) - {"answer_limit"}  # a model has this limit too
        if self.replica is not None or given.isdisjoint(PROGRAM_FIELDS):
            return None
        from precede.checker.programs.model import build_program

        return build_program(
            self.program, self.merge_states, self.timers, self.answer_limit, self.atomic, self.black_box
        )

    def select_replica(self) -> ReplicaOptions | None:
        """Return the options for a replica, or None for another subject. A program says what it is when it starts.

        Raises a PrecedeError for a mistake.
        """
        if self.replica is not None and (self.model is not None or self.program is not None):
            raise UsageError("give only one of a model, --program and --replica")
        subject: Program | type | str | Path | None = self.replica
        if self.program_model is not None and self.model is None and self._is_replica(self.program_model):
            subject = self.program_model
        given = {name: getattr(self, name) for name in changed_fields(self) if name not in ("program", "replica")}
        if self.search == "bfs":  # the default for replicas
            del given["search"]
        if subject is None:
            for name in REPLICA_FIELDS:
                if given.get(name):
                    flag = flag_of(self, name)
                    raise UsageError(f"{flag} is for replicas, which list operations: see `precede node --help`")
            return None
        from precede.checker.replicas.check import ReplicaOptions

        return ReplicaOptions.from_fields(subject, given, self)

    def _is_replica(self, program: Program) -> bool:
        """Start process 1 of the program, to see whether it answers as a replica."""
        from precede.checker.programs.protocol import IsReplica

        processes = min(max(self.processes or DEFAULT_PROCESSES, 2), MAX_PROCESSES)  # a wrong number is reported later
        try:
            program.start(1, processes)
        except IsReplica:
            return True
        return False

    def _choose_sends(self) -> int | None:
        """Return the bound on sends; None for the usual default."""
        if self.sends is not None:
            return self.fixed_sends
        if self.mode is Mode.SILENCE:
            return DEFAULT_STARVATION_SENDS
        if self.mode is Mode.Z3:
            return self.max_steps  # every step may be a send, so this is no further restriction
        return self.smaller_default_sends

    def build_problem(self, **overrides: Any) -> Problem:
        """Load the model and return the verification problem. Raises a PrecedeError for a mistake in either."""
        from precede.checker.core.limits import Limits

        model = self.program_model or self.model
        if model is None or (self.program is not None and self.model is not None):
            raise UsageError('give either a model, as in check("ks"), or a program, as in check(program="node a.js")')
        # Delivery stands in for the model's own claims, which could raise the default number of processes.
        properties = (DELIVERY.name,) if self.mode is Mode.SILENCE else self.properties
        processes = LARGER_DEFAULT_PROCESSES.get(str(model)) if self.smaller_default_sends else self.processes
        chosen = {"model": model, "processes": processes, "sends": self._choose_sends(), "properties": properties}
        problem = super().build_problem(**chosen | overrides)
        if self.mode is Mode.EXPLORE:
            problem = replace(problem, search=self._build_search())
        limits = Limits(self.max_states, self.time_limit, self.memory_limit, workers=self.workers)
        return replace(problem, limits=limits)

    def _build_search(self) -> SearchOptions:
        """Return how to explore. Raises UsageError for an option that this search would ignore.

        `__post_init__` cannot refuse these, since a program may turn out to be a replica, which has other rules.
        """
        if self.search == "random":
            refuse_options(self, ["max_states"], "cannot be used with --search random, which has --walks instead")
        else:
            if not self.samples_beyond:
                refuse_options(self, ["seed"], self._explain_no_samples())
            refuse_options(self, ["walks"], "needs --search random")
        order = "bfs" if self.search == "auto" else self.search
        if order != "bfs":
            refuse_options(self, ("symmetry", "assume_symmetry", "fingerprints"), "needs --search bfs")
        if self.no_symmetry:
            refuse_options(self, ("symmetry", "assume_symmetry"), "cannot be used with --no-symmetry")
        search = SearchOptions(
            engine=self.engine,
            order=order,
            keep="fingerprints" if self.fingerprints else "rows",
            symmetry=self.symmetry,
            seed=self.seed if order == "random" else SearchOptions.seed,  # otherwise it is only for the samples
            walks=self.walks,
            ends_early=self.search != "random" or self.may_end_sampling_early,
            assume_symmetry=self.assume_symmetry,
        )
        return replace(search, auto_symmetry="never") if self.no_symmetry else search
