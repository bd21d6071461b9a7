/** The HTTP server before PostgreSQL, with the URLs of app.ts. Its arguments are "statements" or "procedures", and the database's URL. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import pg from "pg";
import { obey } from "../lib/obey.ts";
import type { Handlers } from "./inputs.ts";
import { proceduresOn } from "./procedures.ts";
import { statementsOn } from "./statements.ts";

const [form, connectionString] = process.argv.slice(2);
// The connections stay open while the other systems take their turns.
const pool = new pg.Pool({ connectionString, max: 10, idleTimeoutMillis: 0 });
const handlers = form === "procedures" ? proceduresOn(pool) : statementsOn(pool);

async function handle(url: string, body: string, response: ServerResponse): Promise<void> {
  const [, , w, type] = url.split("/");
  const handler = handlers[type as keyof Handlers] as (...args: unknown[]) => Promise<unknown>;
  try {
    respond(response, 200, await handler(Number(w), ...JSON.parse(body)));
  } catch (error) {
    const { message } = error as Error;
    respond(response, message === "no such item" ? 409 : 500, { message });
  }
}

function respond(response: ServerResponse, status: number, answer: unknown): void {
  const text = JSON.stringify(answer);
  response.writeHead(status, { "content-type": "application/json", "content-length": Buffer.byteLength(text) });
  response.end(text);
}

const server = createServer((request, response) => {
  let body = "";
  request.setEncoding("utf8");
  request.on("data", (chunk: string) => {
    body += chunk;
  });
  request.on("end", () => void handle(request.url!, body, response));
});
server.keepAliveTimeout = 0;
server.listen(0, "127.0.0.1");
await once(server, "listening");
obey({ port: () => (server.address() as AddressInfo).port });
