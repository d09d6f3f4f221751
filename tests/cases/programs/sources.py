"""Answers each input with the value of the expression in the next argument."""
import datetime, json, os, posix, random, resource, secrets, sqlite3, ssl, statistics, sys, time, uuid

def sql(expression):
    return sqlite3.connect(":memory:").execute(f"SELECT {expression}").fetchone()

for line, expression in zip(sys.stdin, sys.argv[1:]):
    print(json.dumps(repr(eval(expression))), flush=True)
