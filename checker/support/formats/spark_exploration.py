"""The schemas of the JSON files in the folder of a Spark exploration, and of the result of `precede query`.

A *level* is the set of states at one depth of the breadth-first search. A *fingerprint* is a hash of a state. A
*reading* is an interpretation of an ambiguous step of a paper, selected by a letter.
"""

from __future__ import annotations

from .common import BOUNDS_FIELDS, Format

EXPLORATION = Format(
    "precede-exploration",
    1,
    {
        "model": "the model as it was named",
        "readings": "the letter of every reading of the model",
        "settings": "the parameters that were set, by name, encoded as in traces",
        "digest": "changes with the source of the model, its readings and its parameters; null in old folders",
        **BOUNDS_FIELDS,
        "scenario": "the text of the scenario that the runs follow, or null",
        "properties": "the names of the properties that are checked",
        "forwards": "true if states track the messages that are stored or carried in batches; else absent",
        "to_the_end": "whether the search goes on when every property is decided",
    },
)

LEVEL = Format(
    "precede-exploration-level",
    1,
    {
        "level": "the number of steps from the initial state to the states of this level",
        "states": "distinct global states",
        "transitions": "steps from the level before",
        "violations": 'by bit of "flags": the first violation found in the level before',
        "violations.*": "the source state's fingerprint as two integers, and the action taken; action -1 means that "
        "the state itself violates",
        "digest": "a hash over the fingerprints of all local states and packets so far",
        "seconds": "from the start of the run that wrote it",
        "written": "the number of states that Spark reported as written and precede found; null if not compared",
    },
)

QUERY = Format(
    "precede-query",
    1,
    {
        "columns": "the names of the columns",
        "rows": "the rows, a list of values each",
        "complete": "whether these are all rows; false when --rows cut them short",
    },
)
