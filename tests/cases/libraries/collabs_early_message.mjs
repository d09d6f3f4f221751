// Collabs 0.13.4: a message made after `load` does not wait for the loaded edits. Exits with 1 while it does not.
import { CRuntime, CText } from "@collabs/collabs";

const messages = [];
const [first, second, reader] = [1, 2, 3].map(() => {
  const doc = new CRuntime();
  doc.on("Send", ({ message }) => messages.push(message));
  return { doc, text: doc.registerCollab("text", (init) => new CText(init)) };
});
first.doc.transact(() => first.text.insert(0, "a"));
second.doc.load(first.doc.save());
second.doc.transact(() => second.text.insert(1, "b"));

for (const message of messages.reverse()) {
  try {
    reader.doc.receive(message);
  } catch (error) {
    console.log(String(error));
  }
}
console.log(`writer: ${second.text}, reader: ${reader.text}`);
process.exit(String(second.text) === String(reader.text) ? 0 : 1);
