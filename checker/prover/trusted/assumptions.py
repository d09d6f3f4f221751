"""The steps of a proof that Z3 does not check, in the words in which `precede prove` reports them.

A *lemma* is an argument that is not mechanised: the docstrings of the theories give it in words. A hypothesis, such as
fairness, is one without which the theorem may be false. A copy is *ready* while its receiver would accept it.
"""

FINITE_PAST_LEMMA = "a causal past is finite"
"""Every proof uses it: if some predecessors of a message are missing, one of them is the last."""
CRASH_LEMMA = "a crashed process, and a packet that its crash cuts off, behave like slow ones that have not moved yet"
CRASH_LIVENESS_LEMMA = (
    "at the end of a fair run, each packet that no crash has cut off has reached its receiver if that is up and "
    "accepts it, and a process that lacks a message which it is owed lacks an earliest one"
)
"""The two lemmas of a proof with crashes: the first for all properties, the second for Delivery and Agreement."""
TERMINATION_HYPOTHESIS = "the model's recursion or `while` loop ends in every call"
# The formulas have unbounded integers and no call stack, whereas Python and NumPy have limits. Code whose formulas are
# exact only within such a limit adds one of the next three to `Translation.hypotheses`.
NO_OVERFLOW = "no number in a NumPy array, or computed from one, leaves the range of int64"
SHALLOW_RECURSION = "no call handles so many buffered messages that it reaches Python's recursion limit"
SMALL_LENGTHS = "no __len__ returns more than sys.maxsize"
GENERAL_HYPOTHESES = (TERMINATION_HYPOTHESIS, NO_OVERFLOW, SHALLOW_RECURSION, SMALL_LENGTHS)
"""The hypotheses on which every property relies. Fairness matters only to liveness."""
FAIR_RECEIPTS = "a packet that stays ready is received in the end (weak fairness)"
FAIR_STEPS = "finitely many messages are sent, and a step that stays possible is taken in the end (weak fairness)"
"""The hypothesis of liveness: for a model that delivers each packet as it receives it, and for any other."""

FIFO_LEMMA = "an older packet of a channel waits for no more than a younger one, so FIFO channels deliver in order"
"""For a model that keeps an order weaker than causal order, and leaves the order of one sender to the channel."""

AT_SEND_LEMMA = "a packet that its sender receives within the send behaves like one that it receives just after it"
"""For `--self at-send`, whose runs on unordered channels are thus among those of `--self network`."""

DELTA_LEMMA = "on a FIFO channel, the receiver rebuilds from the packets what the sender would rebuild from them"
"""For a model that transmits only the differences from its previous packet on a channel."""
