"""Audit one long execution in partitions of bounded size, with the findings of one process.

`audit` runs these steps, which README.md in this folder explains:

- `ranges` sorts the events, `directory` lists their processes, and `positions` numbers the events of each;
- `logged_clocks` checks the vector clocks of a log that has some;
- `messages` matches deliveries with sends, and `consensus` makes all partitions read the log alike;
- `slices` and `vector_clocks` follow causality, for concurrent requests with `threads`, and for crowns `synchrony`;
- `checks` compares the deliveries of each key through `partition_handlers`, and of frequent keys with `witnesses`;
- `findings` and `problems` merge the results, and `examples` fetches what the report shows.

`spans` turns OpenTelemetry's spans into events first. All steps use only `datasets` and `partitioning`, not Spark.

An event's *log rank* is its index in the order of the whole log, and `ranges` sorts the events into ranges of
consecutive ranks. A *slice* has some consecutive events of each process. The *home partition* of a message is the slice
of its send. Data moves in the blocks of `datasets`, in streams such as "rows" (the columns of `tables.EVENTS`). A task
of `map` gets one block, and one of `reduce` all `Streams` of a partition. `scatter` addresses each row of a table. A
*task report* is its small result for the driver.
"""
