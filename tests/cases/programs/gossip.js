// Maelstrom broadcast node that tells its neighbours all it has, twice a second. gossip.js [packed|overwrites]
// packed: the messages are in Base64. overwrites (wrong): gossip replaces its set. It is valid as a module too.
const mode = process.argv[2];
let me, peers = [], have = new Set(), rest = "";
const send = (dest, body) => console.log(JSON.stringify({ src: me, dest, body }));
const [pack, unpack] = mode === "packed" ? [btoa, atob] : [String, String];

setInterval(() => peers.forEach((peer) => send(peer, { type: "gossip", all: pack(JSON.stringify([...have].sort())) })), 500);
process.stdin.on("data", (data) => {
  const lines = (rest + data).split("\n");
  rest = lines.pop();
  for (const { src, body } of lines.map((line) => JSON.parse(line))) {
    if (body.type === "init") me = body.node_id;
    if (body.type === "topology") peers = body.topology[me];
    if (body.type === "broadcast") have.add(body.message);
    if (body.type === "gossip") have = new Set([...(mode === "overwrites" ? [] : have), ...JSON.parse(unpack(body.all))]);
    else send(src, { type: `${body.type}_ok`, in_reply_to: body.msg_id, messages: [...have] });
  }
});
