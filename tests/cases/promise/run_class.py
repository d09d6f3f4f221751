"""Checks an imported class with lambdas as properties, and with a setting."""

import config
from mine import Mine

import precede

print(precede.check(Mine, sends=2, property=lambda packet: sum(packet.control.values()) < 2).verdict)
print(precede.check(Mine, sends=2, property=lambda packet: sum(packet.control.values()) < 1).verdict)
config.SLACK = 1
print(precede.check(Mine, sends=2).verdict)
