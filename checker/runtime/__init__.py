"""Runs a model as the causal ordering layer of an application. `precede.runtime` offers it.

It imports only the standard library, msgpack, `precede.models` and the package `imports`. README.md in this folder
describes its parts, which share these terms:

- An *epoch* is the time between two changes of the members. A *member rank* is a member's process number in the model
  during one epoch.
- A node keeps its durable state as *store records* in a key-value store (`journal`). The *redo log* has the inputs
  since their last commit; appending one costs far less than such a commit.
- Limits count the weight of a packet or delivery, which grows with its size (`link.weigh`).
- A *life* is one run of a node, from its start to its end, and is named by a random number. Its instance number (see
  `membership`) is another such number, which is drawn when its state is created and so survives restarts.
- A frame is what a transport carries: packets of the model, and acknowledgements. A *greeting* has no packets.
- A direct model transmits a message straight to its destinations, and delivers it on receipt. Any other may buffer
  and relay messages, and transmit signals, which carry no message.
"""
