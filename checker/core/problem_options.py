"""The options that `check`, `explore` and `tlc` share, and the `Problem` that they describe.

Each field is declared once, with `option(default, help, type or choices, metavar)`. That gives both the flag of the
command line and the keyword of the Python function; `keyword` is their name if it differs from the field's. Bounds that
the user leaves open are filled in from what the model declares.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.support.errors import UsageError
from precede.checker.support.options import FilePath, Integer, Section, as_settings, flag_of, option
from precede.checker.support.shell import format_command
from precede.models import Model
from .bounds import BOUND_FLAGS, CHANNELS, DESTS, SELF_ADDRESSING_MODES, Bounds, Channel, Dests, SelfAddressed
from .check_defaults import CheckDefault, find_default_reading, find_default_setting
from .loading.model_options import parse_process_sets
from .problem import DEFAULT_PROCESSES, DEFAULT_SENDS, Problem
from .property_records import AGREEMENT, MINIMALITY, OWN_DEFAULT_SENDS, SEND_PROGRESS, find_own_bounds

if TYPE_CHECKING:
    from .properties import UserProperty
    from .scenario import Scenario

Property = str | Callable[..., bool]
AnyModel = str | Path | type[Model] | Model
"""A built-in name, "path/to/file.py:Class" as a string or Path, a class or an instance."""

_bound_option = partial(option, section=Section.BOUNDS)
_fault_option = partial(option, section=Section.FAULTS)
_model_option = partial(option, section=Section.MODEL)


def _as_optional_path(path: str | Path | None) -> Path | None:
    return None if path is None else Path(path)


@dataclass(frozen=True, kw_only=True)
class ProblemOptions:
    """The options that describe a verification problem. None selects the model's default.

    A field whose name `Bounds` also has is passed on to it, and `Bounds` checks its range.
    """

    model: AnyModel
    processes: int | None = _bound_option(
        None, f"Number of processes.  [default: {DEFAULT_PROCESSES}; for TotalOrder without --self 4]", Integer(), "N"
    )
    sends: int | None = _bound_option(
        None, f"Sends in the whole run, at most.  [default: {DEFAULT_SENDS}{OWN_DEFAULT_SENDS}]", Integer(), "T"
    )
    sends_per_process: int | None = _bound_option(None, "Sends of each process, at most.", Integer(), "S")
    dests: Dests | None = _bound_option(
        None, "Whom a message may address.  [default: the widest that the model supports]", DESTS
    )
    groups: str | None = _bound_option(
        None, f"The groups for --dests groups, such as {format_command('1,2;2,3')}.", metavar="SETS"
    )
    channel: Channel | None = _bound_option(
        None, "What the channels promise.  [default: the weakest that the model is made for]", CHANNELS
    )
    self_addressed: SelfAddressed | None = _bound_option(
        None,
        "Messages to oneself: forbidden, sent through the network, or delivered within the send.  [default: the "
        "model's self_messages, or forbidden]",
        SELF_ADDRESSING_MODES,
        keyword="self",
    )
    duplicates: int = _fault_option(0, "Duplicate up to N packets.", Integer(), "N", keyword="duplicate")
    losses: int = _fault_option(0, "Lose up to N packets.", Integer(), "N", keyword="lose")
    crashes: int = _fault_option(0, "Allow up to N crashes.", Integer(), "N", keyword="crash")
    restarts: int = _fault_option(
        0,
        "Allow up to N restarts of crashed processes, in their initial state or as `recover` says.",
        Integer(),
        "N",
        keyword="restart",
    )
    partial_sends: bool | None = _fault_option(
        None, "Let a crash cut a multicast short.  [default: with --crash, if Agreement is checked]"
    )
    settings: tuple[str, ...] = _model_option(
        (),
        "A parameter of the model, such as K=5 (see `precede list MODEL`); may be repeated.",
        metavar="NAME=VALUE",
        keyword="set",
        convert=as_settings,
    )
    readings: tuple[str, ...] = _model_option(
        (),
        "A reading of an ambiguous step, such as KS-2b (see `precede list MODEL`); repeatable.",
        metavar="ID",
        keyword="reading",
    )
    properties: tuple[Property, ...] = _model_option(
        (),
        "A property, or path.py:name for your own; may be repeated. The name paper stands for all that the model's "
        "paper promises.  [default: what the model claims; for check and explore also Integrity and SendProgress, "
        "unless the class waives them; with faults also Delivery]",
        metavar="NAME",
        keyword="property",
    )
    scenario: Path | None = _bound_option(
        None, "Explore only the runs of a scenario file.", FilePath(), "FILE", convert=_as_optional_path
    )

    def build_problem(self, **overrides: Any) -> Problem:
        """Load the model and return the problem, with `overrides` in place of these fields.

        Raises UsageError, ConfigurationError, SpecificationError or EnvironmentProblem.
        """
        # A subclass validates further fields of its own, which `overrides` might contradict, so only these are copied.
        options = ProblemOptions(**{name: getattr(self, name) for name in PROBLEM_FIELDS} | overrides)
        reading = find_default_reading(options.model, options.readings)
        problem = _build_problem(options, (reading,) if reading else ())
        if set(problem.properties) == {MINIMALITY.name} and not problem.calls.has_facts() and not self.can_remove_parts:
            raise UsageError(
                "--property Minimality: the model does not say what its control information asserts (state_facts, "
                "packet_facts), so there is nothing to check with these options; `precede minimal` needs neither"
            )
        if not self.takes_default_settings or options.scenario is not None or isinstance(options.model, Model):
            return problem  # a scenario is written for particular parameters, and an instance has its own
        # A default setting depends on the model's class and the number of processes, which only a built problem tells.
        # So the problem is built again if there is one.
        loaded = problem.calls.loaded
        setting = find_default_setting(loaded.model, tuple(loaded.settings), problem.bounds.processes)
        return problem if setting is None else _build_problem(options, (*loaded.check_defaults, setting))

    @property
    def takes_default_settings(self) -> bool:
        """Whether the job searches for violations within a bound, and so needs the settings of `check_defaults`."""
        return False

    @property
    def can_remove_parts(self) -> bool:
        """Whether the job can decide Minimality without declared facts, by removing parts of the model's header."""
        return False


PROBLEM_FIELDS = {field.name for field in fields(ProblemOptions)}


def build_problem(
    model: str | type[Model] | Model,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: str | None = None,
    groups: str | None = None,
    channel: str | None = None,
    self_addressed: str | None = None,
    duplicates: int = 0,
    losses: int = 0,
    crashes: int = 0,
    restarts: int = 0,
    settings: Sequence[str] = (),
    readings: Sequence[str] = (),
    properties: Sequence[str | Callable[..., bool]] = (),
    scenario: Path | None = None,
    partial_sends: bool | None = False,
) -> Problem:
    """Build the problem that these fields of `ProblemOptions` describe; by default, sends are atomic.

    A model may also be a class or an instance, and a property a function. A scenario fixes the processes and messages.
    Raises UsageError, ConfigurationError, SpecificationError or EnvironmentProblem.
    """
    return ProblemOptions(**locals()).build_problem()  # the parameters are exactly its fields


def _build_problem(options: ProblemOptions, defaults: tuple[CheckDefault, ...]) -> Problem:
    """Build the problem, with the readings and settings `defaults` that precede adds to those of the user."""
    from .claims import PAPER, list_exemptions
    from .external import MAELSTROM_PROPERTIES, MAELSTROM_SENDS, ExternalProgram
    from .loading import load_model
    from .model_calls import ModelCalls
    from .model_hooks import require_clear_hooks
    from .properties import property_name, select_properties

    if options.partial_sends and not options.crashes:
        raise UsageError("--partial-sends lets a crash cut a multicast short: add --crash 1")
    if options.restarts and not options.crashes:
        raise UsageError("--restart lets a crashed process come back: add --crash 1")
    readings = (*options.readings, *(default.value for default in defaults if default.flag == "--reading"))
    settings = (*options.settings, *(default.value for default in defaults if default.flag == "--set"))
    functions = [item for item in (*options.properties, *getattr(options, "possible", ())) if callable(item)]
    loaded = replace(load_model(options.model, readings, settings, functions), check_defaults=defaults)
    scenario = _load_scenario(options)
    is_faulty = any((options.duplicates, options.losses, options.crashes, options.restarts))
    properties = select_properties(options.properties, loaded.model, loaded.name, faulty=is_faulty)
    # The bounds come last, since the model and the properties supply their defaults.
    bounds = _choose_bounds(options, loaded.model, properties)
    # A model with a parameter `groups` must know the groups of the bounds, so it is loaded again with them.
    if bounds.groups and "groups" in loaded.parameters and "groups" not in loaded.settings:
        return _build_problem(replace(options, settings=(*options.settings, f"groups={options.groups}")), defaults)
    # A node written for Jepsen's test bench Maelstrom has its own defaults.
    if isinstance(loaded.model, ExternalProgram) and loaded.model.is_maelstrom(bounds.processes):
        properties = properties if options.properties else MAELSTROM_PROPERTIES
        if options.sends is None:
            bounds = replace(bounds, sends=MAELSTROM_SENDS)
        if bounds.self_addressed == "forbidden" and scenario is None:
            bounds = replace(bounds, self_addressed="network")  # Maelstrom's `read` must return a node's own messages
    if scenario is not None:
        from .scenario import scripted_bounds

        bounds = scripted_bounds(scenario, bounds)
    if PAPER in options.properties:
        exempt = [id for id in list_exemptions(loaded.model, bounds) if id not in options.properties]
        properties = tuple(item for item in properties if property_name(item) not in exempt)
    require_clear_hooks(loaded.model, bounds)
    return Problem(ModelCalls(loaded, bounds), bounds, properties, scenario)


def add_implied_properties(problem: Problem) -> Problem:
    """Add Integrity and SendProgress, unless the model waives them. Call it only if the user has named no property."""
    from .properties import add_integrity

    model = problem.calls.model
    checks_senders = SEND_PROGRESS.name not in model.waives
    return replace(problem, properties=add_integrity(problem.properties, model), checks_senders=checks_senders)


def watch_inherited_steps(problem: Problem) -> Problem:
    """Return the problem with calls that also record which labelled steps of the model's base classes run.

    A step is labelled by a comment with its number in the paper. The verdict names those that never ran.
    """
    from .loading.inherited_steps import find_inherited_steps
    from .model_calls import ModelCalls

    calls = problem.calls
    if calls.program:
        return problem
    steps = find_inherited_steps(calls.loaded.model, calls.loaded.labels)
    if not steps:
        return problem
    return replace(problem, calls=ModelCalls(replace(calls.loaded, inherited_steps=steps), calls.bounds))


def _load_scenario(options: ProblemOptions) -> Scenario | None:
    if options.scenario is None:
        return None
    from .scenario import load_scenario

    for name in ("processes", "sends", "sends_per_process", "dests"):
        if getattr(options, name) is not None:
            raise UsageError(
                f"{flag_of(options, name)} and --scenario exclude each other: the scenario says who sends what to whom"
            )
    return load_scenario(options.scenario)


def read_declarations(model: Model) -> dict[str, int]:
    """Return the most `processes` and `sends` that a model is made for, as far as its class declares them."""
    attributes = {name: getattr(model, name) for name in ("processes", "sends") if hasattr(type(model), name)}
    return {name: value for name, value in attributes.items() if isinstance(value, int) and value > 0}


def _choose_bounds(options: ProblemOptions, model: Model, properties: tuple[str | UserProperty, ...]) -> Bounds:
    """Return the bounds that the options give, with defaults that suit the model and the properties."""
    defaults: dict[str, Any] = {
        "processes": DEFAULT_PROCESSES,
        "sends": DEFAULT_SENDS,
        "dests": "groups" if options.groups else model.load,
        "channel": model.channel,
        "self_addressed": model.self_messages,
    }
    if (own := find_own_bounds(properties)) and options.scenario is None:
        defaults["sends"] = own.sends
        if (options.self_addressed or model.self_messages) == "forbidden":
            defaults["processes"] = own.processes
    defaults |= {name: min(limit, defaults[name]) for name, limit in read_declarations(model).items()}
    values = {field.name: getattr(options, field.name) for field in fields(Bounds)}
    given = {name: value for name, value in values.items() if value is not None}
    # The option `groups` is text, and the field of `Bounds` has sets.
    given["groups"] = parse_process_sets(options.groups, f"--groups {options.groups}") if options.groups else ()
    # Atomic sends give Agreement to any algorithm that delivers what it receives.
    is_atomic = (options.channel or model.channel) == "rendezvous"
    defaults["partial_sends"] = AGREEMENT.name in properties and bool(options.crashes) and not is_atomic
    given |= {name: bool(given[name]) for name in BOUND_FLAGS if name in given}
    return Bounds(**defaults | given)
