/** Nodes in this process, and clients that listen to them. Everything ends with its test. */
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { Live } from "#maceken/browser/browser.js";
import type { App, MaceNode } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

export interface Running<S> {
  readonly node: MaceNode<S>;
  readonly url: string;
  readonly notes: string[];
  /** The value of `maceken_NAME`. */
  metric(name: string): Promise<number>;
}

export const dataFolder = (): string => scratchDirectory("live");

export async function run<S>(app: App<S, {}, any>, data = dataFolder(), port = 0): Promise<Running<S>> {
  const notes: string[] = [];
  const onNote = ({ message }: { message: string }): void => void notes.push(message);
  const { node, url } = await started(app, { name: "shop", data, http: `127.0.0.1:${port}`, onNote });
  const metric = async (name: string): Promise<number> =>
    Number(
      new RegExp(`^maceken_${name} (.*)`, "m").exec(
        await (await node.admin(new Request(`${url}/metrics`))).text(),
      )?.[1],
    );
  return { node, url, notes, metric };
}

/** Returns its address. */
export async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Listens until the test ends. */
export function listened<R>(t: TestContext, live: Live<R>): Live<R> {
  t.after(live.subscribe(() => {}));
  return live;
}

/** Waits for this value, or for an error with this code. */
export async function shows(live: Live<unknown>, expected: unknown): Promise<void> {
  const text = JSON.stringify(expected);
  const shown = ({ value, error, isFresh } = live.now()): unknown => isFresh && JSON.stringify(error?.code ?? value);
  await until(
    text,
    () => shown() === text,
    () => JSON.stringify(live.now()),
  );
}

export interface Events {
  readonly response: Response;
  text: string;
  isOver: boolean;
}

/** As curl and EventSource ask. */
export async function events(
  t: TestContext,
  url: string,
  headers: Record<string, string> = {},
  send: (request: Request) => Promise<Response> = fetch,
): Promise<Events> {
  const response = await send(new Request(url, { headers: { accept: "text/event-stream", ...headers } }));
  const heard: Events = { response, text: "", isOver: false };
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  t.after(() => reader.cancel().catch(() => {}));
  const read = async (): Promise<void> => {
    for (let piece; (piece = (await reader.read()).value) !== undefined;) heard.text += piece;
  };
  void read()
    .catch(() => {})
    .finally(() => (heard.isOver = true));
  return heard;
}

export const hears = (heard: Events, text: string): Promise<void> =>
  until(
    text,
    () => heard.text.includes(text),
    () => heard.text,
  );
