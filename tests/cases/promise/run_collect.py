"""Reads what a property's file has collected in a shared module."""

import config

import precede

print(precede.check("mine.py", sends=2, property="props.py:note").verdict, sorted(config.SEEN))
