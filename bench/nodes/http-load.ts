/**
 * The client process of the HTTP cases: as little as a client can do, so that the server is what is measured. One request at a
 * time on each connection, every one with an Idempotency-Key of its own unless the caller says otherwise.
 */
import { HttpConnection } from "../lib/http-connection.ts";
import { Load, type Extent, type LoadResult } from "../lib/load.ts";
import { obey } from "../lib/obey.ts";

let lastKey = 0;
let lastPort = 0;
let open: HttpConnection[] = [];

/** They stay open for the next time: opening them is not what is measured. A server closes those that rest for long. */
async function connected(port: number, count: number): Promise<readonly HttpConnection[]> {
  if (port !== lastPort) for (const connection of open) connection.close();
  lastPort = port;
  open = open.filter(({ isOpen }) => isOpen);
  while (open.length < count) open.push(await HttpConnection.open(port));
  return open;
}

obey({
  /** `{key}` in path and body stands for one of so many names. */
  async drive({
    port,
    path,
    body = "[1]",
    keys = 1,
    firstKey = 0,
    isRandom = false,
    hasIdempotencyKeys = true,
    connections,
    ...extent
  }: {
    port: number;
    path: string;
    body?: string;
    keys?: number;
    /** The names before this one are left out when the names are taken in turn. */
    firstKey?: number;
    /** The names are chosen at random, and not in turn. */
    isRandom?: boolean;
    hasIdempotencyKeys?: boolean;
    connections: number;
  } & Extent): Promise<LoadResult> {
    const lanes = await connected(port, connections);
    const load = new Load((lane) => {
      lastKey++;
      const number = isRandom ? Math.floor(Math.random() * keys) : firstKey + (lastKey % (keys - firstKey));
      const name = `key${number}`;
      const key = hasIdempotencyKeys ? `${process.pid}-${lastKey}` : undefined;
      return lanes[lane]!.post(path.replace("{key}", name), key, body.replace("{key}", name));
    });
    return load.run(connections, extent);
  },
});
