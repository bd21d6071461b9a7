// `node bare-server.mjs PORT ANSWER`: the least that a start can take.
const [port, answer] = process.argv.slice(2);
process
  .getBuiltinModule("node:http")
  .createServer((_, response) => response.end(answer))
  .listen(Number(port), "127.0.0.1");
