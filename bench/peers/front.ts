/**
 * HTTP before what is a library: POST /NAME calls `handle` with the name of a counter, order or workflow, and answers its result as JSON.
 * All libraries stand behind this same node:http server. `request` is the idempotency key: who gets it again answers what it answered
 * before. `body` is the request's body.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

export async function front(
  handle: (name: string, request: string, body: string) => Promise<unknown>,
): Promise<number> {
  const server = createServer((request, response) => {
    let received = "";
    request.on("data", (chunk: Buffer) => {
      received += chunk.toString();
    });
    request.on("end", () => {
      handle(request.url!.slice(1), String(request.headers["idempotency-key"]), received).then(
        (value) => {
          const body = JSON.stringify(value);
          response
            .writeHead(200, ["content-type", "application/json", "content-length", String(body.length)])
            .end(body);
        },
        (error: unknown) => response.writeHead(500, ["content-length", "0"]).end(void console.error(error)),
      );
    });
  });
  // A connection may be idle for seconds while a slow system finishes the requests of the other connections.
  server.keepAliveTimeout = 0;
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}
