# pycrdt 0.14.13: an old version has changed. Found by precede 0.8.0.
import pycrdt

doc1 = pycrdt.Doc(client_id=1)
doc1["text"] = text1 = pycrdt.Text()
text1 += "a"
update1 = doc1.get_update()
doc1_2 = pycrdt.Doc(client_id=1, skip_gc=True)
doc1_2["text"] = text1_2 = pycrdt.Text()
doc1_2.apply_update(update1)
snapshot1 = pycrdt.Snapshot.from_doc(doc1_2)
shown1 = str(text1_2)
text1_2 += "c"
doc1_3 = pycrdt.Doc.from_snapshot(snapshot1, doc1_2)
doc1_3["text"] = text1_3 = pycrdt.Text()
assert str(text1_3) == shown1  # got "ac" and "a"
