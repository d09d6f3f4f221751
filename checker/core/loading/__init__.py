"""Loads a model: a built-in one by name, or a user's class from a Python file. Mistakes get one line with advice.

A model's module is *instrumented*: it is compiled with extra code by which each labelled statement sets a coverage
mark, one byte of the global `__marks__`. So a result can name the steps that never ran. A *setting* is the value of a
parameter, such as "K=5". A *reading* is one interpretation of an ambiguous step in a paper: "J-3a" is the letter a of
the id J-3.
"""

import copy
import inspect
import sys
from collections.abc import Sequence
from dataclasses import Field, dataclass, field, fields
from difflib import get_close_matches
from pathlib import Path
from types import ModuleType
from typing import Any

from precede.checker.imports.namespaces import is_class
from precede.checker.imports.records import find_home
from precede.checker.imports.scope import Scope, enter_scope, user_code_lock
from precede.checker.support.errors import SpecificationError, UsageError
from precede.checker.support.shell import format_command
from precede.models import Model
from precede.models.catalog import CATALOG
from precede.models.introspection import LAZY_IMPORT, read_signature
from precede.models.references import split_file_reference
from precede.models.validation import find_hidden_values, find_mistake
from ..check_defaults import CheckDefault
from ..external import PROGRAM_MODEL_NAME, ExternalProgram
from ..property_records import SYNONYMS
from .inherited_steps import InheritedStep
from .labels import ModuleLabels, instrument
from .model_options import select_readings, select_settings
from .named_files import attach_scope, find_scope, require_current_code, run_file
from .prints import redirect_stdout_to_stderr
from .suggestions import suggest_model
from .user_code import execute_module, format_exception, format_names, raise_if_stop

STRING_ATTRIBUTES = ("title", "source", "assumes", "size")
REQUIRED_METHODS = {"start": ("me", "processes"), "send": ("state", "message"), "receive": ("state", "packet")}


@dataclass(frozen=True)
class LoadedModel:
    """A model instance, ready to be called. `readings` maps each of its reading ids to the selected letter."""

    name: str
    model: Model
    readings: dict[str, str]
    built_in: bool
    settings: dict[str, Any] = field(default_factory=dict)
    """The parameters that were set, name -> value."""
    labels: ModuleLabels | None = field(default=None, compare=False, repr=False)
    """The labelled statements of the model's module; None where there is no source."""
    check_defaults: tuple[CheckDefault, ...] = field(default=(), compare=False)
    """The readings and settings that precede chose in place of the class's defaults."""
    inherited_steps: tuple[InheritedStep, ...] = field(default=(), compare=False, repr=False)
    """The labelled steps in other files that calls are watched for. Only a check asks for that."""
    scope: Scope | None = field(default=None, compare=False, repr=False)
    """The modules of a model from a file. It must be current while the model's code runs."""
    size: int | None = None
    """In a proof for one number of processes, that number. No run may have another."""

    def __post_init__(self) -> None:
        if self.scope:
            attach_scope(self.model, self.scope)
        if LAZY_IMPORT and not self.built_in:
            from ..model_calls.hidden_state import find_variables  # that package imports this one

            # This carries out the lazy imports that the model names, so that every analysis and digest sees them.
            with enter_scope(self.scope), redirect_stdout_to_stderr():
                find_variables(self.model)

    @property
    def parameters(self) -> tuple[str, ...]:
        """The names that --set accepts. For a name such as bss-groups@oldest, they are those of the wrapped model."""
        unwrapped = CATALOG.get(self.name.partition("@")[0], self.model) if self.built_in else self.model
        return tuple(unwrapped.parameters())


def load_model(
    spec: str | Path | type[Model] | Model,
    readings: Sequence[str] = (),
    settings: Sequence[str] = (),
    companions: Sequence[object] = (),
) -> LoadedModel:
    """Load the model `spec`, select `readings` such as "J-3a", and set parameters by `settings` such as "K=5".

    `spec` is a built-in name, optionally with a wrapper as in ks@oldest; or path/to/file.py:Class, whose file is
    imported, and whose only model needs no name; or a class or an instance. Raises UsageError (no such model, class or
    reading) or SpecificationError (the object is not a model). `companions` are the caller's functions that will
    be given the model's values.
    """
    for companion in companions:
        require_current_code(companion)
    if isinstance(spec, ExternalProgram):
        if readings or settings:
            raise UsageError("--reading and --set are for models: a program takes its options in its own command")
        return LoadedModel(PROGRAM_MODEL_NAME, spec, {}, built_in=False)
    spec = str(spec) if isinstance(spec, Path) else spec
    if not isinstance(spec, str):
        return _load_object(spec, readings, settings)
    base, _, wrapper = spec.partition("@")
    in_file = split_file_reference(spec)
    built_in = base in CATALOG and not in_file
    if built_in:
        path, scope = "", None
        module, labels = _instrument_module(sys.modules[CATALOG[base].__module__])
        cls: type[Model] = getattr(module, CATALOG[base].__name__)
    elif in_file:
        path, class_name = in_file
        file = run_file(Path(path), companions)
        class_name = class_name or _find_only_model(file.module, path)
        labels, scope = file.labels, file.scope
        with scope:
            cls = _find_model_class(file.module, path, class_name)
        spec = f"{path}:{class_name}"
    elif spec.endswith(".tla"):
        command = format_command("precede", "tlc", spec)
        raise UsageError(f"{spec} is a TLA+ specification, not a model: `{command}` checks it")
    else:
        meant = suggest_model(spec)
        hint = f"did you mean {meant}?" if meant else "`precede list` names the built-in ones."
        raise UsageError(f"no model is called {spec!r}: {hint} A model of your own is given as path/to/file.py:Class")
    letters = select_readings(spec, cls, readings)
    values = select_settings(spec, cls, settings)
    with enter_scope(scope):
        model = _instantiate(cls, letters, values)
        _require_no_mistake(model, path)
    if built_in and wrapper:
        return LoadedModel(spec, _wrap_model(model, base, wrapper), letters, built_in, values)
    return LoadedModel(spec, model, letters, built_in, values, labels, scope=scope)


def _wrap_model(model: Model, name: str, wrapper: str) -> Model:
    from precede.models.wrapped import WRAPPERS, wrapped

    if wrapper not in WRAPPERS:
        raise UsageError(f"no wrapper is called {wrapper!r}: after {name}@ may follow {', '.join(WRAPPERS)}")
    if not model.direct or model.semantic:
        why = f"only a direct model with causal order can be wrapped, and {name} is not one"
        raise UsageError(f"{name}@{wrapper}: {why}")
    try:
        return wrapped(model, wrapper)
    except ValueError as error:
        raise UsageError(f"{name}@{wrapper}: {name} cannot be wrapped in this way: {error}") from error


def _load_object(model: type[Model] | Model, readings: Sequence[str], settings: Sequence[str]) -> LoadedModel:
    cls = model if isinstance(model, type) else type(model)
    if not issubclass(cls, Model):
        raise UsageError(_not_a_model_message(cls.__name__))
    name = _class_spec(cls)
    if not find_scope(model):
        require_current_code(model)
    _check_class(cls, name)
    if not isinstance(model, type):
        if readings or settings:
            raise UsageError(
                f"{cls.__name__}(...) already has its readings and parameters: give the class to choose them"
            )
        _require_no_mistake(model, name)
        letters = {reading_id: getattr(model, f.name) for reading_id, (f, _) in cls.readings().items()}
        return LoadedModel(name, _take_class_claims(model), letters, built_in=False, scope=find_scope(model))
    letters, values = select_readings(name, cls, readings), select_settings(name, cls, settings)
    instance = _instantiate(cls, letters, values)
    _require_no_mistake(instance, name)
    return LoadedModel(name, instance, letters, built_in=False, settings=values)


def _class_spec(cls: type[Model]) -> str:
    """Return "path/to/file.py:Class" for a class, or only its name if it cannot be loaded from a file."""
    file = getattr(find_home(cls), "__file__", None)
    if file and cls.__qualname__ == cls.__name__:
        return f"{file}:{cls.__name__}"
    is_reserved = cls.__name__ in (*CATALOG, PROGRAM_MODEL_NAME)  # results and traces know those by their names
    return f"{cls.__module__}.{cls.__name__}" if is_reserved else cls.__name__


def _not_a_model_message(name: str) -> str:
    return f"{name} is not a subclass of precede.models.Model: write `class {name}(Model)`"


_instrumented_modules: dict[tuple[str, str], tuple[ModuleType, ModuleLabels]] = {}
"""The cache of instrumented modules, by module name and source."""


def _instrument_module(origin: ModuleType) -> tuple[ModuleType, ModuleLabels | None]:
    """Return a cached copy of a built-in module with label coverage; the module itself if it has no source."""
    with user_code_lock:
        try:
            source = inspect.getsource(origin)
        except OSError:
            return origin, None
        key = origin.__name__, source
        if key not in _instrumented_modules:
            code, labels = instrument(source, origin.__file__ or origin.__name__)
            name = f"{origin.__name__}__counted"
            package = origin.__spec__.parent if origin.__spec__ else None
            _instrumented_modules[key] = execute_module(code, labels, name, origin.__file__, package), labels
        return _instrumented_modules[key]


def _list_own_classes(module: ModuleType, base: type) -> list[str]:
    own = {n: v for n, v in vars(module).items() if is_class(v) and v.__module__ == module.__name__}
    return [name for name, cls in own.items() if issubclass(cls, base)]


def _find_only_model(module: ModuleType, path: str) -> str:
    models = _list_own_classes(module, Model)
    if len(models) != 1:
        choice = f"one of {format_names(models)}" if models else "a subclass of precede.models.Model"
        raise UsageError(f"{path}: which class? Give {path}:Class, where Class is {choice}")
    return models[0]


def _find_model_class(module: ModuleType, path: str, name: str) -> type[Model]:
    cls = getattr(module, name, None)
    if cls is None:
        classes = _list_own_classes(module, Model) or _list_own_classes(module, object)
        matches = get_close_matches(name, classes, 1, 0.5)
        hint = f" Did you mean {matches[0]}?" if matches else ""
        raise UsageError(f"{path} has no class {name!r}; its classes: {format_names(classes)}.{hint}")
    if not isinstance(cls, type) or not issubclass(cls, Model):
        raise SpecificationError(f"{path}: {_not_a_model_message(name)}")
    _check_class(cls, path)
    return cls


def _check_class(cls: type[Model], path: str) -> None:
    """Raise SpecificationError if a field or a method of a user's class does not fit the model interface."""
    where = f"{path}: {cls.__name__}"
    # `@dataclass` replaces each `Field` by its default, so one that is left shows that the decorator is missing.
    undecorated = [name for name, value in vars(cls).items() if isinstance(value, Field)]
    if undecorated:
        raise SpecificationError(f"{where}.{undecorated[0]} is a field: put @dataclass(frozen=True) above the class")
    for name in STRING_ATTRIBUTES:
        if not isinstance(getattr(cls, name), str):
            raise SpecificationError(f"{where}.{name} is {getattr(cls, name)!r}: give a string")
    _require_no_mistake(cls, path)
    for method, parameters in REQUIRED_METHODS.items():
        function = getattr(cls, method)
        expected_def = f"def {method}(self, {', '.join(parameters)})"
        if function is getattr(Model, method):
            raise SpecificationError(f"{where} does not define {method}: write `{expected_def}`")
        if not inspect.isfunction(function):
            raise SpecificationError(f"{where}.{method} is not a plain method: write `{expected_def}`")
        signature = read_signature(function)
        try:
            signature.bind(None, *parameters)
        except TypeError:
            raise SpecificationError(f"{where} has `def {method}{signature}`: write `{expected_def}`") from None
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            raise SpecificationError(f"{where}.{method} is async: write a plain `{expected_def}`")


def _require_no_mistake(model: Model | type[Model], path: str) -> None:
    """Raise SpecificationError if an attribute of a model is misspelt, or has a wrong value."""
    with redirect_stdout_to_stderr():
        mistake = find_mistake(model, SYNONYMS)
    if mistake:
        raise SpecificationError(f"{path}: {mistake}")


def _instantiate(cls: type[Model], letters: dict[str, str], values: dict[str, Any]) -> Model:
    """Create the model with its reading `letters` and parameter `values`. Raises SpecificationError if that fails."""
    arguments = values | {f.name: letters[reading_id] for reading_id, (f, _) in cls.readings().items()}
    try:
        with redirect_stdout_to_stderr():
            model = cls(**arguments)
            hash(model)
    except BaseException as error:
        raise_if_stop(error)
        for name in (f.name for f in fields(cls)):
            member = inspect.getattr_static(cls, name, None)
            if isinstance(error, AttributeError) and isinstance(member, property) and member.fset is None:
                raise SpecificationError(
                    f"{cls.__name__}.{name} is a property, but also a field of a base class, which sets it: put "
                    f"@dataclass(frozen=True) above the class, and give the field a new default"
                ) from None
        names = ", ".join(f.name for f in fields(cls) if f.init)
        raise SpecificationError(
            f"{cls.__name__} cannot be made: {format_exception(error)}; give its fields ({names}) hashable defaults"
        ) from None
    return _take_class_claims(model)


def _take_class_claims(model: Model) -> Model:
    """Return the model with the `claims` of its class, if the default of a base class's field has hidden them.

    `claims` lists the properties to check by default. If a base class declares it as a dataclass field, the inherited
    `__init__` would otherwise override a plain `claims = (...)` in the user's subclass.
    """
    if (claims := find_hidden_values(model).get("claims")) is not None:
        model = copy.copy(model)
        object.__setattr__(model, "claims", claims)
    return model
