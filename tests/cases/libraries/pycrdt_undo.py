# pycrdt 0.14.13: two replicas have the same updates, but differ. Found by precede 0.8.0.
import pycrdt
updates1, updates2 = [], []
doc1 = pycrdt.Doc(client_id=1)
doc1["list"] = array1 = pycrdt.Array()
manager1 = pycrdt.UndoManager(scopes=[array1])
doc2 = pycrdt.Doc(client_id=2)
doc2["list"] = array2 = pycrdt.Array()
subscription1 = doc2.observe(lambda event: updates1.append(event.update))
array2.insert(0, pycrdt.Map({"x": "a"}))
with doc1.transaction(origin="remote"):
    doc1.apply_update(updates1[0])
subscription2 = doc1.observe(lambda event: updates2.append(event.update))
array1[0]["x"] = "b"
del array1[0]
manager1.undo()
for update in (updates2[0], updates2[1], updates2[2]):
    with doc2.transaction(origin="remote"):
        doc2.apply_update(update)
assert array1.to_py() == array2.to_py()  # got [{"x": "a"}] and [{}]
