"""Sets a value in an imported module, and checks a named file."""

import config

import precede

for slack in (0, 1, 0):
    config.SLACK = slack
    print(slack, precede.check("mine.py", sends=2).verdict)
