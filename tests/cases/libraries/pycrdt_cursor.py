# pycrdt 0.14.13: the last statement fails. Found by precede 0.8.0.
import pycrdt

doc2 = pycrdt.Doc(client_id=2)
doc2["text"] = text2 = pycrdt.Text()
text2[0:0] = "a"
text2[0:0] = "bé"
index2 = pycrdt.StickyIndex.decode(text2.sticky_index(3, pycrdt.Assoc.BEFORE).encode(), text2)
index2.get_index()
