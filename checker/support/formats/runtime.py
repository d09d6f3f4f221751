"""The JSON formats of the two commands that run a model over TCP, with the library `precede.runtime`."""

from typing import Literal

from .common import RESTRICTION_FIELDS, Format
from .json_schema import Added

LIVE_RUN = Format(
    "precede-run",
    1,
    {
        "model": (str, "the model as it was named"),
        "readings": (list[str], "the readings that were given"),
        "settings": (list[str], "the parameters that were given, as NAME=VALUE"),
        "processes": (int, "the number of processes"),
        "questions": (int, "the number of questions that were to be asked"),
        "interval": (float, "the mean time between a process's questions, in seconds"),
        "delay": (float, "the mean delay that was added to each link, in seconds"),
        "size": (int, "the bytes of a payload"),
        "seed": (int, "the seed of the destinations, pauses and delays"),
        "verdict": (Literal["holds", "violated", "incomplete"], "whether this one run was in causal order"),
        "exit_code": (int, "12 if a delivery was too early, else 3 if the run was stopped or compared nothing, else 0"),
        "answer": (str, "the verdict as a sentence"),
        "evaluated": (int, "the pairs of deliveries that had to be in order"),
        "stopped": (Literal["interrupted", "time limit", "stalled"] | None, "why not all was delivered; else null"),
        "messages": (int, "the messages that were sent"),
        "deliveries": (int, "the deliveries that were made"),
        "expected_deliveries": (int, "the deliveries of the whole workload"),
        "packets": (int, "the packets and signals between different processes"),
        "packet_bytes": (int, "their encoded size in all, with payloads and without the headers of frames"),
        "seconds": (float, "the time from the start of the workload to the last delivery"),
        "latency": (dict, "the times from send to delivery"),
        "latency.median": (float | None, "the median time from send to delivery, in seconds; null without deliveries"),
        "latency.p99": (float | None, "its 99th percentile"),
        "latency.longest": (float | None, "its maximum"),
        **RESTRICTION_FIELDS,
    },
)

RUNTIME_BENCH = Format(
    "precede-runtime-bench",
    1,
    {
        "machine": (dict[str, str], "the processor, and the versions of the software"),
        "rounds": (int, "how often each time was measured; the shortest is given"),
        "throughput": (list, "one entry for each model and number of processes"),
        "throughput[].model": (str, "the name of a built-in model"),
        "throughput[].processes": (int, "the number of processes"),
        "throughput[].deliveries": (int, "the deliveries at all processes"),
        "throughput[].cpu_seconds": (float, "the CPU time of all processes"),
        "throughput[].model_seconds": (float, "the CPU time of the calls of the model alone"),
        "throughput[].packet_bytes": (float, "the mean size of an encoded packet, with its payload of 16 bytes"),
        "backlogs": (list, "one entry for each size of the backlog of ks"),
        "backlogs[].messages": (int, "the messages that wait for one other"),
        "backlogs[].cpu_seconds": (float, "the CPU time to take them in and deliver them"),
        "buffers": (Added[list], "one entry for each size of the backlog of a model that keeps its own buffer"),
        "buffers[].messages": (int, "the messages that wait for one other"),
        "buffers[].cpu_seconds": (float, "the CPU time to take them in and deliver them"),
        "buffers[].model_seconds": (float, "the CPU time of the same calls of the model in plain Python"),
        "durability": (Added[list], "one entry for each setup with 3 processes; empty unless ks is among the models"),
        "durability[].setup": (str, "ks with its options, or Redis Streams"),
        "durability[].guarantee": (str, "the order that it gives, and the failures that its messages survive"),
        "durability[].deliveries": (int, "the deliveries at all processes"),
        "durability[].seconds": (float, "the wall-clock time"),
        "durability[].cpu_seconds": (float, "the CPU time of all processes, a server included"),
        "durability[].server_cpu_seconds": (float, "the CPU time of the server; 0 without one"),
        "skipped": (Added[list[str]], "for each setup that was not measured, the reason"),
    },
)
