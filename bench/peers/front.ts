/**
 * HTTP before what is a library: POST /KEY adds one to the counter of that name and answers its value. The same node:http for all of them.
 * `request` is the idempotency key: who gets it again answers what it answered before. `body` is the request's body.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

export async function front(add: (key: string, request: string, body: string) => Promise<number>): Promise<number> {
  const server = createServer((request, response) => {
    let received = "";
    request.on("data", (chunk: Buffer) => {
      received += chunk.toString();
    });
    request.on("end", () => {
      add(request.url!.slice(1), String(request.headers["idempotency-key"]), received).then(
        (value) => {
          const body = String(value);
          response
            .writeHead(200, ["content-type", "application/json", "content-length", String(body.length)])
            .end(body);
        },
        (error: unknown) => response.writeHead(500, ["content-length", "0"]).end(void console.error(error)),
      );
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}
