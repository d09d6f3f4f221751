"""Kernels that turn the model's reaction to an event into a local step, with its causal past.

- Under semantic order, and where the order of deliveries is checked, a past also has a *timeline*: the list of its
  owner's events. A step `depends` on one position in that list.
- A packet may *carry* further messages in its control information, which its receiver *stores*, to deliver or pass on
  later. With partial sends, a crash may cut off packets of the last step. `protocol_tables` has both.
"""
