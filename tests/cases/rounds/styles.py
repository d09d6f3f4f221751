"""Right models whose long runs are costly."""
from precede.models import Model, Packet, Step

class Cons(Model):
    """Vector clocks with a log as a linked list, which is soon nested deeper than precede allows."""
    load = "broadcast"
    def start(self, me, n): return ((0,)*n, None)
    def send(self, s, m):
        v=list(s[0]); v[m.sender-1]+=1
        return Step((tuple(v),(m.number,s[1])), [Packet(m.sender,d,m,s[0]) for d in m.dests])
    def receive(self, s, p):
        if all(a<=b for a,b in zip(p.control,s[0])):
            v=list(s[0]); v[p.sender-1]+=1
            return Step((tuple(v),(p.sender,s[1])),delivered=[p.message])

class Quad(Model):
    """Whole histories in lists, so that a receipt takes quadratic time."""
    def start(self, me, n): return {"known": [], "got": []}
    def send(self, s, m):
        h=list(s["known"]); s["known"].append(m)
        return Step(s,[Packet(m.sender,d,m,h) for d in m.dests])
    def receive(self, s, p):
        for m in p.control:
            if p.to in m.dests and not any(m==g for g in s["got"]): return None
        for m in [*p.control,p.message]:
            if not any(m==k for k in s["known"]): s["known"].append(m)
        s["got"].append(p.message)
        return Step(s,delivered=[p.message])
