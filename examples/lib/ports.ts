/**
 * Free loopback ports. They lie below the range from which systems take the local ports of outgoing connections: while a
 * killed node is down, nobody's connection may sit on its port. A port also looks free before its node has started, so
 * this process keeps a second port open for each, which tells other examples that the first one is taken.
 */
import { once } from "node:events";
import { createServer } from "node:net";

const first = 30_000;
const last = 31_350;
const markerOffset = last - first;
const triesMax = 500;

export async function freePorts(count: number): Promise<number[]> {
  const found = new Set<number>();
  for (let tries = 0; found.size < count; tries++) {
    if (tries === triesMax) throw new Error(`no ${count} free ports between ${first} and ${last}`);
    const port = first + Math.floor(Math.random() * (last - first));
    const isReserved = await canListen(port + markerOffset, "keep");
    if (isReserved && (await canListen(port, "close"))) found.add(port);
  }
  return [...found];
}

async function canListen(port: number, then: "keep" | "close"): Promise<boolean> {
  const server = createServer().unref().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
    return true;
  } catch {
    return false;
  } finally {
    if (then === "close") server.close();
  }
}
