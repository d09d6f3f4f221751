"""The defects of a log that make an audit incomplete, each with a short code, an explanation and a remedy."""

NO_ROW_ORDER = (
    "and the rows of part files or of a Spark DataFrame have no order; name a finer time with --field time=NAME, or "
    'sort the DataFrame and give order="lines"'
)
PROBLEM_CODES = {
    "spans-and-lines": "processes have both spans and logged lines, and the order between the two is unknown",
    "time-order": "lines and times disagree on the order of events; give --order time or --order lines",
    "equal-times": f"events of one process have the same time, {NO_ROW_ORDER}",
    "broken-line": "lines that look like events could not be read; mend or remove them",
    "unmatched-span": "consumer spans have no send span; the producers' spans are missing (are they sampled, or in "
    "another file?), or the consumers have neither a link, a parent nor the message id",
    "dropped-links": "consumer spans have dropped links, so deliveries are missing",
    "no-kind": "events do not say whether they send or deliver; name the field with --field kind=NAME",
    "never-sent": "receipts have no sends; the senders' logs are missing (add them, with --together NAME), or they "
    "name messages by another field (--field message=NAME)",
    "sent-twice": "ids are sent twice; if they count for each sender or topic, give --field sender=NAME or "
    "--field channel=NAME, or groups with these names in --parser",
    "two-spellings": "names of processes differ only in case; spell each process in one way",
    "two-keys": "messages have different keys at their send and their delivery, so their order was not checked; log "
    "the key in one spelling",
    "key-spellings": "messages are out of order if keys that differ only in case are one key; log each key in one "
    "spelling",
    "delivered-twice": "messages are handled again after their successors, so the verdict depends on the attempt; give "
    "--attempt first if the handlers ignore duplicates, else --attempt last",
    "never-handled": "messages are handled although an earlier one never is: it always failed (--attempt last "
    "counts it all the same), another replica has it (--field group=NAME), or it is lost or missing from the log",
    "no-times": "replicas handle one key, but the log has no times to compare them; give --field time=NAME, or "
    "--order lines if one file has all events in their order",
    "mixed-zones": "some times have a zone and others have none, so they were not compared; log a zone with each",
    "coarse-times": "replicas handle one key at the same logged time, so the times are not precise enough to order "
    "them; log finer times, or give --field time= --order lines if one file has all events in their order",
    "clock-skew": "messages are delivered before they are sent, so the clocks of replicas were not compared; give "
    "--skew with the greatest error of the clocks",
    "within-skew": "the times of replicas are too close to be ordered, since their clocks may differ; give a smaller "
    "--skew if the clocks allow it",
    "concurrent": "messages are handled in reverse, but the spans do not show that they were in order: they come from "
    "concurrent requests of one process, or have equal times",
    "reversed-by-time": "messages of one key are handled against the order of their send times, but were not "
    "compared, since the log shows no causal order between their sends; log what links the sends, or give --skew if "
    "the senders' clocks may differ by that much",
    "two-readings": "the answer depends on when handlers ran, or on whether they failed, which these spans do "
    "not show; record a process span around each handler",
    "none-compared": "no delivery could be compared, since each one failed or lacks the key; give --attempt last to "
    "count failed attempts",
    "overlap": "handlers overlap and end in the wrong order; if messages have keys, give --key FIELD",
    "not-addressed": "messages are delivered where they were not sent to; if the destinations are topics, give "
    "--field channel=NAME",
    "no-dependencies": "messages overtake others, and the steps beside the log end before they say on what each send "
    "depends; run the nodes with a larger log_steps",
    "received-twice": "messages arrive again; only the first arrival was checked",
    "cycle": "deliveries come before their sends; put the lines of each process in their order",
    "too-large": "too many events, processes, or messages in transit at once",
    "bad-clock": "clocks could not be read; mend them",
    "no-own-component": "clocks have no entry for their own process; check the spelling of the host",
    "unknown-process": "clocks name processes that have no events; add their logs with --together NAME",
    "nothing-new": "at some receipts the clock learns nothing new, so the message was overtaken, came from the same "
    "process, or was logged after its clock was merged; message ids tell which: give --field message=NAME, or "
    "(?<kind>...) and (?<message>...) in --parser (--other WORD ignores these receipts)",
    "gap": "the log lacks events that the clocks have counted",
    "clock-decreases": "clocks go backwards",
    "ahead-of-owner": "clocks know events that their processes have not logged; is a log cut short?",
    "clocks-disagree": "clocks contradict each other; are the logs of different runs?",
}
"""The explanation and remedy for each problem code. Causes are listed before their usual consequences."""
