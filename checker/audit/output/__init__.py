"""Present the result of an audit: as text, as JSON, as diagrams, and in the folder of --out.

Example: p sends a to r and then b to q. q delivers b and sends c to r, and r delivers c before a. Then c is early, a is
the late message, the two are a *violating pair*, and the chain (b) shows that a precedes c. The *delay* is what it
would have cost to hold c back until a. `order.crowns` defines a crown. An *audit document* is the JSON of one
execution, and a *doubt* a reason for "incomplete".
"""
