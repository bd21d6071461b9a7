/**
 * The idle pages of `npm run bench -- streams`, as a process. Each makes the requests of `maceken/browser` with `node:http`, because
 * `fetch` is too slow with thousands of connections.
 */
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { obey } from "../lib/obey.ts";

const agent = new Agent({ keepAlive: true });

function send(port: number, path: string, accept: string, body?: string): Promise<IncomingMessage> {
  const headers = { accept, "content-type": "application/json" };
  const method = body === undefined ? "GET" : "POST";
  return new Promise((resolve, reject) => {
    request({ host: "127.0.0.1", port, method, path, headers, agent }, resolve).on("error", reject).end(body);
  });
}

/** Resolves with the first answer. Listens again whenever the node ends the request. */
async function listen(port: number, key: string): Promise<void> {
  const ticket = await text(await send(port, `/${key}/view?args=[]`, "application/vnd.maceken.ticket+json"));
  const events = await send(port, "/-/live?deltas", "text/event-stream", `[["${key}","view",[],${ticket}]]`);
  if (events.statusCode !== 200) throw new Error(await text(events));
  events.on("end", () => void listen(port, key));
  await new Promise<void>((resolve) => events.on("data", (chunk: Buffer) => chunk.includes("data: ") && resolve()));
}

obey({
  async open({ port, keys }: { port: number; keys: string[] }): Promise<void> {
    for (let from = 0; from < keys.length; from += 100)
      await Promise.all(keys.slice(from, from + 100).map((key) => listen(port, key)));
  },
});
