from precede.models import Model, Packet, Step
from copy import deepcopy
from types import SimpleNamespace

class Matrix(Model):
    direct = False
    def start(self, me, n):
        return SimpleNamespace(i=me - 1, n=n, M=[[0] * n for _ in range(n)], got=[0] * n, held=[])
    def send(self, s, m):
        for d in m.dests:
            s.M[s.i][d - 1] += 1
        return Step(s, [Packet(m.sender, d, m, (s.M[s.i][d - 1], deepcopy(s.M))) for d in m.dests])
    def ok(self, s, p):
        seq, M = p.control
        j = p.sender - 1
        return seq == s.got[j] + 1 and all(M[k][s.i] <= s.got[k] for k in range(s.n) if k != j)
    def receive(self, s, p):
        s.held.append(p)
        out = []
        while True:
            p = next((q for q in s.held if self.ok(s, q)), None)
            if p is None:
                break
            s.held.remove(p)
            s.got[p.sender - 1] += 1
            s.M = [list(map(max, a, b)) for a, b in zip(s.M, p.control[1])]
            out.append(p.message)
        return Step(s, delivered=out)
