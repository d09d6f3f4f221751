// Three libraries from npm as nodes: node libraries.js NAME.
// Each wrapper makes one process: `send` returns the body for a message, and `receive` takes a body.
const libraries = {
  automerge(me, deliver) {
    const A = require("@automerge/automerge");
    let doc = A.init({ actor: `0${me}` });
    return {
      send(message) {
        doc = A.change(doc, { message, time: 0 }, (fields) => (fields[message] = true));
        return Buffer.from(A.getLastLocalChange(doc)).toString("base64");
      },
      receive(body) {
        const before = A.getAllChanges(doc).length;
        [doc] = A.applyChanges(doc, [Buffer.from(body, "base64")]);
        for (const change of A.getAllChanges(doc).slice(before)) deliver(A.decodeChange(change).message);
      },
    };
  },

  collabs(me, deliver) {
    const { CRuntime, CMessenger } = require("@collabs/collabs");
    const runtime = new CRuntime({ debugReplicaID: `p${me}` });
    const messenger = runtime.registerCollab("messenger", (init) => new CMessenger(init));
    let body;
    runtime.on("Send", (event) => (body = Buffer.from(event.message).toString("base64")));
    messenger.on("Message", (event) => deliver(event.message));
    return {
      send(message) {
        runtime.transact(() => messenger.sendMessage(message));
        return body;
      },
      receive: (body) => runtime.receive(Buffer.from(body, "base64")),
    };
  },

  // The library has the vector and its tests, used as its README says. The buffer is ours.
  causaltrack(me, deliver) {
    const VV = require("causaltrack/lib/vv.js"); // its main module needs a package that is not installed with it
    const vector = new VV(me);
    let waiting = [];
    const ready = (body) => vector.isRdy(Object.assign(new VV(body.id._e), { _v: Object.assign([], body.entries) }));
    return {
      send: (message) => ({ message, id: vector.increment(), entries: { ...vector._v } }),
      receive(body) {
        waiting.push(body);
        while ((body = (waiting = waiting.filter(({ id }) => !vector.isLower(id))).find(ready))) {
          vector.incrementFrom(body.id);
          deliver(body.message);
        }
      },
    };
  },
};

let node, answer;
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const event = JSON.parse(line);
  answer = { delivered: [] };
  if (event.type === "init") node = libraries[process.argv[2]](event.me, (message) => answer.delivered.push(message));
  if (event.type === "receive") node.receive(event.body);
  if (event.type === "send") {
    const body = node.send(event.message);
    answer.packets = event.to.map((to) => ({ to, body }));
  }
  console.log(JSON.stringify(answer));
});
