"""Three cores without a transport. Carol gets the answer first, and holds it back until she has the question."""

from precede.runtime import Core

ann, bob, carol = (Core("ks", me=me, processes=3) for me in (1, 2, 3))
ann.send(b"question")
question = dict(ann.take_output().frames)  # peer -> bytes
bob.receive(question[2])
bob.send(b"answer")
answer = dict(bob.take_output().frames)

carol.receive(answer[3])
print(carol.take_output().deliveries, carol.waiting())
carol.receive(question[3])
print([delivery.payload for delivery in carol.take_output().deliveries])
