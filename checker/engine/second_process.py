"""Shares large batches of model calls with a forked worker process.

The worker is forked for the first large batch. Before each batch it receives the model states and packets that are new
to it. The main process then takes blocks of calls from the front, and the worker from the back, until they meet. The
results are merged so that every value gets the same number as it would in a single process.

A *request* is the arguments of one call, as a row of integers.
"""

from __future__ import annotations

import gc
import os
import pickle
import signal
import weakref
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, BinaryIO, NamedTuple

from precede.models import Step

from ..portable import can_fork, processors
from .arrays import Array
from .model_answers import Block, Known, ModelAnswers, Part
from .shared_blocks import Sharing

MANY = 700
"""The smallest batch of calls for which forking pays off."""
BLOCK = 64
"""The number of calls in a block."""

alone = False
"""Set this to prevent forking when other workers already use all processors."""

Ask = Callable[..., Sequence[Step]]
Interrupted = Callable[[], bool]
Meanwhile = Callable[[], None]


class Turn(NamedTuple):
    """One batch for the worker: the kind of call, the arguments, and the interned values that are new to it."""

    kind: int
    questions: Array
    new: Known


def nothing() -> None:
    """Do nothing: the default for `meanwhile`."""


class Helping:
    """Calls the model, sharing large batches with a worker process."""

    def __init__(self, model: ModelAnswers, kinds: Sequence[Ask]) -> None:
        """`functions` has one function for each kind of call; each takes the integers of one request."""
        self._model = model
        self._kinds = kinds
        self._helper: Helper | None = None
        self._in_batch = False

    def is_busy(self) -> bool:
        """Return whether the worker process is making calls now."""
        return self._in_batch and self._helper is not None and self._helper.sharing.has_free_blocks

    def ask_all(
        self, kind: int, questions: Array, interrupted: Interrupted, meanwhile: Meanwhile = nothing
    ) -> list[int] | None:
        """Call the model for each request; return the index of each result, or None if interrupted.

        This process runs `meanwhile` before it takes its share. Model calls within `meanwhile` are not shared.
        """
        model, ask = self._model, self._kinds[kind]
        helper = self._help(len(questions), interrupted)
        if helper is None:
            meanwhile()
            return answered_in_turn(model, ask, questions, interrupted)
        model.flush()
        base = model.sizes
        mine: list[int] | None = None
        part: Part | None = None
        self._in_batch = True
        try:
            helper.begin(Turn(kind, questions, model.known_since(helper.told)))
            helper.told = base
            meanwhile()
            mine = self._answered_here(helper.sharing, ask, questions, interrupted)
            if mine is not None:
                part = helper.end()
        finally:
            self._in_batch = False
            if part is None:
                self._dismiss()
        if mine is None:
            return None
        theirs = part.blocks if part else []
        first = blocks_of(questions) - len(theirs)
        left = answered_in_turn(model, ask, questions[len(mine) : first * BLOCK], interrupted)
        if left is None or part is None:
            return None if left is None else mine + left
        twice = max(0, blocks_of(mine) - first)  # blocks that both have taken
        return mine + left + model.enter(part._replace(blocks=theirs[twice:]), base)

    def _answered_here(
        self, sharing: Sharing, ask: Ask, questions: Array, interrupted: Interrupted
    ) -> list[int] | None:
        """Make the calls of the blocks that this process takes; return their result indices, or None."""
        values: list[int] = []
        for block in range(blocks_of(questions)):
            if not sharing.take_first(block):
                break
            answers = answered_in_turn(self._model, ask, questions_of(block, questions), interrupted)
            if answers is None:
                return None
            values += answers
        return values

    def _help(self, count: int, interrupted: Interrupted) -> Helper | None:
        """Return the worker process, forking it if a batch of `count` calls is worth it; else None.

        Forking needs a second processor, a built-in model (a user's model may have side effects) and a single thread (a
        fork does not copy threads).
        """
        if self._helper is not None:
            return self._helper if count > BLOCK and not self._in_batch else None
        is_known = self._model.calls.loaded.built_in and not alone
        if count >= MANY and is_known and can_fork() and processors() > 1:
            self._helper = Helper(self._model, self._kinds, interrupted)
        return self._helper

    def _dismiss(self) -> None:
        if self._helper is not None:
            self._helper.dismiss()
            self._helper = None


class Helper:
    """A handle on the worker process, which is killed when the handle is released."""

    def __init__(self, model: ModelAnswers, kinds: Sequence[Ask], interrupted: Interrupted) -> None:
        model.flush()
        self.told = model.sizes
        """The snapshot up to which the worker knows our interned values."""
        self.sharing = Sharing()
        turns, telling = os.pipe()
        hearing, parts = os.pipe()
        process = os.fork()
        if not process:
            os.close(telling)
            os.close(hearing)
            _serve(model, kinds, interrupted, turns, parts, self.sharing)
        os.close(turns)
        os.close(parts)
        self._telling = os.fdopen(telling, "wb")
        self._hearing = os.fdopen(hearing, "rb")
        self.dismiss = weakref.finalize(self, _dismiss, os.getpid(), process, self._telling, self._hearing)

    def begin(self, turn: Turn) -> None:
        """Send a batch to the worker. If the worker has died, `end` notices."""
        self.sharing.begin(blocks_of(turn.questions))
        with suppress(BrokenPipeError):
            pickle.dump(turn, self._telling)
            self._telling.flush()

    def end(self) -> Part | None:
        """Wait for the results. None means that a call failed; the caller repeats it to get the full error."""
        try:
            part: Part | None = pickle.load(self._hearing)  # a fork of this process wrote it
        except EOFError:
            return None
        return part


def _dismiss(owner: int, process: int, *pipes: BinaryIO) -> None:
    if os.getpid() != owner:  # a later fork of the owner inherits this object
        return
    os.kill(process, signal.SIGKILL)
    os.waitpid(process, 0)
    for pipe in pipes:
        with suppress(BrokenPipeError):  # closing flushes unsent data
            pipe.close()


def _serve(
    model: ModelAnswers, kinds: Sequence[Ask], interrupted: Interrupted, turns: int, parts: int, sharing: Sharing
) -> None:
    """Process batches until the main process closes the pipe or a call fails. Never returns."""
    try:
        gc.disable()  # a collection would copy all memory
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # the main process stops the worker
        model.judge_facts = False
        known = model.sizes
        with os.fdopen(turns, "rb") as told, os.fdopen(parts, "wb") as telling:
            while True:
                turn: Turn = pickle.load(told)
                model.put_since(known, turn.new)
                known = model.sizes
                model.calls.forget_marks()
                blocks: list[Block] = []
                for block in reversed(range(blocks_of(turn.questions))):
                    if not sharing.take_last(block):
                        break
                    questions = questions_of(block, turn.questions)
                    values = answered_in_turn(model, kinds[turn.kind], questions, interrupted)
                    if values is None:
                        return
                    blocks.append(model.block_of(values))
                pickle.dump(model.part_since(known, blocks[::-1]), telling)
                telling.flush()
    except BaseException:  # the main process sees the closed pipe and repeats the call itself
        pass
    finally:
        os._exit(0)


def blocks_of(questions: Sequence[Any] | Array) -> int:
    """Return the number of blocks needed for these requests or results."""
    return -(-len(questions) // BLOCK)


def questions_of(block: int, questions: Array) -> Array:
    """Return the requests of one block."""
    return questions[block * BLOCK : (block + 1) * BLOCK]


def answered_in_turn(model: ModelAnswers, ask: Ask, questions: Array, interrupted: Interrupted) -> list[int] | None:
    """Make the calls in this process; return the index of each result, or None if interrupted."""
    values = []
    for question in questions.tolist():
        if interrupted():
            return None
        values.append(model.store(ask(*question)))
    return values
