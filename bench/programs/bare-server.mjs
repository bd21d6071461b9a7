// `node bare-server.mjs PORT ANSWER`: the least that a start can take. Prints the times that `maceken run --json` prints.
const [port, answer] = process.argv.slice(2);
process
  .getBuiltinModule("node:http")
  .createServer((_, response) => response.end(answer))
  .listen(Number(port), "127.0.0.1", () =>
    console.log(JSON.stringify({ ms: performance.now(), bootMs: performance.nodeTiming.bootstrapComplete })),
  );
