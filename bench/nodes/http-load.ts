/**
 * The client process of the HTTP cases: as little as a client can do, so that the server is what is measured. One request at a
 * time on each connection, every one with an Idempotency-Key of its own unless the caller says otherwise.
 */
import { HttpConnection } from "../lib/http-connection.ts";
import { Load, type Extent, type LoadResult } from "../lib/load.ts";
import { obey } from "../lib/obey.ts";

let lastKey = 0;
let lastPort = 0;
let load: Load | undefined;
let open: HttpConnection[] = [];

/** They stay open for the next time: opening them is not what is measured. A server closes those that rest for long. */
async function connected(port: number, count: number): Promise<readonly HttpConnection[]> {
  if (port !== lastPort) for (const connection of open) connection.close();
  lastPort = port;
  open = open.filter(({ isOpen }) => isOpen);
  while (open.length < count) open.push(await HttpConnection.open(port));
  return open;
}

async function checkAnswer(answer: Promise<string>, expected: string): Promise<void> {
  const body = await answer;
  if (body === expected) return;
  load?.halt();
  throw new Error(`the answer is ${body}, but must be ${expected}`);
}

obey({
  /** `{key}` in path and body stands for one of so many names, or for one of the `names` of the connection. */
  async drive({
    port,
    path,
    body = "[1]",
    keys = 1,
    firstKey = 0,
    isRandom = false,
    names,
    expected,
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
    names?: readonly (readonly string[])[];
    /** The body that every answer must have, with `{key}` for the name. Any other body ends the load with an error. */
    expected?: string;
    hasIdempotencyKeys?: boolean;
    connections: number;
  } & Extent): Promise<LoadResult> {
    const lanes = await connected(port, connections);
    load = new Load((lane) => {
      const own = names?.[lane];
      lastKey++;
      const number = isRandom ? Math.floor(Math.random() * keys) : firstKey + (lastKey % (keys - firstKey));
      const name = own === undefined ? `key${number}` : own[lastKey % own.length]!;
      const key = hasIdempotencyKeys ? `${process.pid}-${lastKey}` : undefined;
      const answer = lanes[lane]!.post(path.replace("{key}", name), key, body.replace("{key}", name));
      return expected === undefined ? answer : checkAnswer(answer, expected.replace("{key}", name));
    });
    return load.run(connections, extent);
  },
  halt: () => load?.halt(),
  /** Of the connections, in their order. */
  ports: () => open.map(({ localPort }) => localPort),
});
