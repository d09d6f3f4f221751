"""The JSON formats of `precede explore`, which stores the states of a model in a folder, and of `precede query`.

`EXPLORATION` is the file that says which problem a folder is about, so that only the same search resumes there. `LEVEL`
is the file that marks one level as finished: the states at one depth of the breadth-first search. `QUERY` is the
result of SQL on these tables.
"""

from typing import Any, NotRequired

from .common import BOUNDS_FIELDS, DIGEST_FIELD, MODEL_FIELDS, Format
from .json_schema import Added

EXPLORATION = Format(
    "precede-exploration",
    1,
    {
        **MODEL_FIELDS,
        "settings": (dict[str, Any], "the parameters that were set, by name, encoded as in traces"),
        "digest": (Added[str | None], f"{DIGEST_FIELD}; null in old folders"),
        **BOUNDS_FIELDS,
        "scenario": (str | None, "the text of the scenario that the runs follow, or null"),
        "properties": (list[str], "the names of the properties that are checked"),
        "forwards": (
            NotRequired[bool],
            "true if states track the messages that are stored or carried in batches; else absent",
        ),
        "to_the_end": (bool, "whether the search goes on when every property is decided"),
        "user_code": (
            NotRequired[dict[str, Any]],
            "the user's models and properties, and a hash of each file that they have read; absent if all are built in",
        ),
    },
)

LEVEL = Format(
    "precede-exploration-level",
    1,
    {
        "level": (int, "the number of steps from the initial state to the states of this level"),
        "states": (int, "distinct global states"),
        "transitions": (int, "steps from the level before"),
        "violations": (dict, 'by bit of "flags": the first violation found in the level before'),
        "violations.*": (
            list[int],
            "the source state's fingerprint as two integers, and the action taken; action -1 means that "
            "the state itself violates",
        ),
        "digest": (str, "a hash over the fingerprints of all local states and packets so far"),
        "seconds": (float, "from the start of the run that wrote it"),
        "written": (
            Added[int | None],
            "the number of states that Spark reported as written and precede found; null if not compared",
        ),
    },
)

QUERY = Format(
    "precede-query",
    1,
    {
        "columns": (list[str], "the names of the columns"),
        "rows": (list[list[Any]], "the rows, a list of values each"),
        "complete": (bool, "whether these are all rows; false when --rows cut them short"),
        "notes": (Added[list[str]], "remarks on the tables, such as that their search ended early"),
    },
)
