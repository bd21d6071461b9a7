/** A server of a test, such as the one in which a node is mounted. */
import { once } from "node:events";
import { Server as HttpServer } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { after } from "node:test";

/** Listens on loopback until the test ends, and returns the port. */
export async function listening(server: Server): Promise<number> {
  after(() => {
    server.close();
    if (server instanceof HttpServer) server.closeAllConnections();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}
