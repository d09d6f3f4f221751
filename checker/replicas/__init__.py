"""Checks replicas: the instances of a replication (CRDT) library, run as programs (docs/guides/libraries.md).

Start at `check`. `source`, `protocol` and `instances` run a replica; `problem` and `invariants` say what to check;
`search/` looks for violations; `execution` records one run; `bug_report/` exports it as a test. They share these terms:

- A replica depends only on its own inputs, so its state is their sequence with the replies: its *history*.
- Usually each operation broadcasts one update. In a *sync protocol* any step may instead send packets to single peers.
- A *reload* saves a replica and loads it again. A clock jump lets its clock leap ahead.
- A *refusal* is an error that the replica has declared as expected. After one, its view is not compared any more.
- A library may make an update of its own during a receipt. That is *unsent* until the replica's next packet carries it.
- A replica's updates are *causally complete* if none depends on one that it lacks.
- A *view* is the value that a replica shows. A *wrapper* is a replica class for one library that comes with precede;
  it may raise "ACTUAL instead of EXPECTED" if it finds a wrong result. An operation *picks* its positions and keys.
- The *runner* (in `wrappers/`) serves a replica class over standard input and output.
"""
