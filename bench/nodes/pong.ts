/**
 * One of two nodes that bounce messages. Arguments: name, data directory, the other's name, its port or "-", "plain" for a wire without TLS.
 */
import { app, ref, startNode } from "maceken";
import { sampleNode } from "../lib/node-sample.ts";
import { obey } from "../lib/obey.ts";
import { hopsSinceReset, Pong, rally, resetHops } from "../lib/pong.ts";

const [, , name, data, other, port, wire] = process.argv;
const address = port === "-" ? null : `127.0.0.1:${port}`;
const node = await startNode({
  app: app({ version: 1 }).service("pong", () => new Pong(ref<Pong>(`${other}/pong`))),
  name: name!,
  data: data!,
  listen: "127.0.0.1:0",
  peers: { [other!]: address },
  // One of the two has no address to dial at, so it takes the other at its word.
  accept: "any",
  insecurePlaintext: wire === "plain",
});

obey({
  port: () => node.address.listen!.port,
  begin: ({ inFlight, bytes }: { inFlight: number; bytes: number }) => node.client("pong").begin(inFlight, bytes),
  async rally({ inFlight, bytes, hits }: { inFlight: number; bytes: number; hits: number }) {
    const over = rally(inFlight, hits);
    await node.client("pong").begin(inFlight, bytes);
    await over;
  },
  sample: () => sampleNode(node),
  reset: resetHops,
  hops: hopsSinceReset,
  exit: () => node.stop(),
});
