/** What arrives from outside the program: requests over HTTP, live queries, and the commands of operators. */
import { once } from "node:events";
import { realpathSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { createInterface } from "node:readline";
import { client, Rejection } from "#maceken/index.js";
import { commandTable } from "#maceken/node/operators/command-table.js";
import { controlPaths } from "#maceken/node/operators/control-socket.js";
import { until } from "../lib/until.ts";
import { chosen } from "./app.ts";
import type { TriedNode } from "./trial.ts";
import type { Use, Uses } from "./values.ts";

const json = { "content-type": "application/json" };
const events = { accept: "text/event-stream" };

/** Node itself refuses a longer head, with an answer that has no body. */
const inHead = (text: string): string => text.slice(0, 4_000);
const inUrl = (value: unknown, text: string): string =>
  encodeURIComponent(inHead(typeof value === "string" ? value : text).replace(/\p{Surrogate}/gu, "\ufffd"));

/** Throws unless the response is a success or has the code of an error. Of a stream, only the beginning is read. */
async function requireAnswer(response: Response): Promise<void> {
  if (response.headers.get("content-type")?.startsWith("text/event-stream")) {
    const reader = response.body!.getReader();
    await reader.read();
    return reader.cancel();
  }
  const body = await response.text();
  if (!response.ok && typeof JSON.parse(body).code !== "string") throw new Error(`${response.status} ${body}`);
}

async function request({ node }: TriedNode, path: string, body?: string, headers = {}): Promise<void> {
  const init = body === undefined ? { headers } : { method: "POST", body, headers: { ...json, ...headers } };
  await requireAnswer(await fetch(`http://127.0.0.1:${node.address.http!.port}/${path}`, init));
}

/** Sends a request to a server that has parsed the body before the node gets it, as `express.json()` does. */
async function requestParsed(
  { node }: TriedNode,
  mount: "middleware" | "admin",
  path: string,
  body: unknown,
): Promise<void> {
  const server = createServer((request, response) => {
    request.resume().on("end", () => node[mount](Object.assign(request, { body }), response));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`;
    await requireAnswer(await fetch(url, { method: "POST", headers: json, body: "[1]" }));
  } finally {
    server.close().closeAllConnections();
  }
}

const headerNames = ["idempotency-key", "maceken-session", "maceken-effects", "maceken-user", "maceken-turn"];
const headerUses = [...headerNames, "maceken-age-ms", "content-type", "accept", "traceparent"].map(
  (name): [string, Use<TriedNode>] => [
    `the header ${name}`,
    (_, tried, text) => request(tried, "ann/keep", "[1]", { [name]: inHead(text) }),
  ],
);

const question = ['"ann"', '"look"', "[]", '"ticket"', '"version"'];
const questionUses = question.map((_, at): [string, Use<TriedNode>] => [
  `element ${at} of a page's live query`,
  (_, tried, text) => request(tried, "-/live?deltas", `[[${question.with(at, text)}]]`),
]);

function authenticating(user: (value: any) => unknown): Use<TriedNode> {
  return async (_, tried) => {
    chosen.user = user;
    await request(tried, "ann/keep", "[1]", { "idempotency-key": "k" });
    await request(tried, "ann/look", undefined, events);
  };
}

function answering(answer: (value: any) => unknown): Use<TriedNode> {
  return (_, tried) => {
    chosen.inTurn = answer;
    return request(tried, "ann/use", "[]", { "idempotency-key": crypto.randomUUID() });
  };
}

export const httpUses: Uses<TriedNode> = {
  "a body": (_, tried, text) => request(tried, "ann/keep", text),
  "an argument": (_, tried, text) =>
    request(tried, "ann/keep", `[${text}]`, { "idempotency-key": crypto.randomUUID() }),
  "a body for node.fetch": async (_, { node }, body) =>
    requireAnswer(await node.fetch(new Request("http://127.0.0.1/ann/keep", { method: "POST", headers: json, body }))),
  "a parsed body": (value, tried) => requestParsed(tried, "middleware", "ann/keep", value),
  "an argument in a parsed body": (value, tried) => requestParsed(tried, "middleware", "ann/keep", [value]),
  "a parsed live query": (value, tried) =>
    requestParsed(tried, "middleware", "-/live?deltas", [["ann", "look", [value], ""]]),
  "a parsed command": (value, tried) => requestParsed(tried, "admin", "ask", value),
  "a key in the path": (value, tried, text) => request(tried, `${inUrl(value, text)}/keep`, "[1]"),
  "a parameter in the path": (value, tried, text) => request(tried, `orgs/a/items/${inUrl(value, text)}/keep`, "[1]"),
  "a method in the path": (value, tried, text) => request(tried, `ann/${inUrl(value, text)}`, "[1]"),
  "the arguments in a query": (_, tried, text) => request(tried, `ann/look?args=${inUrl(0, text)}`),
  "an argument of a live query": (_, tried, text) =>
    request(tried, `ann/look?args=[${inUrl(0, text)}]`, undefined, events),
  "the last event of a live query": (_, tried, text) =>
    request(tried, "ann/look", undefined, { ...events, "last-event-id": inHead(text) }),
  "the live queries of a page": (_, tried, text) => request(tried, "-/live?deltas", text),
  "a live query of a page": (_, tried, text) => request(tried, "-/live?deltas", `[${text}]`),
  "a parameter in a page's live query": (_, tried, text) =>
    request(tried, "-/live?deltas", `[[["orgs",${text}],"look",[],""]]`),
  ...Object.fromEntries([...headerUses, ...questionUses]),
  "the result of authenticate": authenticating((value) => value),
  "the id from authenticate": authenticating((value) => ({ id: value })),
  "a field from authenticate": authenticating((value) => ({ id: "ann", value })),
  "what authenticate throws": authenticating((value) => Promise.reject(value)),
  "an answer over HTTP": answering((value) => value),
  // The app's `status` returns the value too.
  "the details and the status of a Rejection": answering((value) => {
    throw new Rejection("no", value);
  }),
  "the message of a Rejection": answering((value) => {
    throw Object.assign(new Rejection("no"), { message: value });
  }),
};

const remote = ({ node }: TriedNode, options?: unknown): any =>
  client(`http://127.0.0.1:${node.address.http!.port}/ann`, options as never);

export const remoteUses: Uses<TriedNode> = {
  "an argument of client": (value, tried) => remote(tried).keep(value),
  "the method of client": (value, tried) => typeof value === "string" && remote(tried)[value](),
  "the options of client": (value, tried) => remote(tried, value).keep(1),
  "a header of client": (value, tried) => remote(tried, { headers: { "x-user": value }, deadlineMs: 2_000 }).keep(1),
  ...Object.fromEntries(
    ["deadlineMs", "retryDelayMs", "maxConnections", "reportWaiting", "headers", "idempotencyKey"].map(
      (name): [string, Use<TriedNode>] => [
        `${name} of client`,
        (value, tried) => remote(tried, { deadlineMs: 2_000, [name]: value }).keep(1),
      ],
    ),
  ),
};

/** Sends a line to the node's control socket. Throws unless the answer is a success or has the code of an error. */
async function control({ controlDirectory: data }: TriedNode, command: string): Promise<void> {
  await until("the control socket is open", () => controlPaths(data).length > 0);
  const socket = connect(controlPaths(data)[0]!);
  try {
    socket.write(`{"directory":${JSON.stringify(realpathSync(data))},"request":${command}}\n`);
    const [line] = await once(createInterface(socket), "line");
    const { ok, error } = JSON.parse(line);
    if (ok !== true && typeof error?.code !== "string") throw new Error(line);
  } finally {
    socket.destroy();
  }
}

/** Valid arguments, so that each request has only one odd value. */
const usualArguments: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  inspect: { path: "" },
  "keys ls": { limit: 1 },
  "list rows": { list: "items.all", owner: "a", limit: 1 },
  "effects retry": { ids: [] },
  "effects drop": { ids: [] },
  "of part": { part: 1, request: { command: "status" } },
  search: { text: "a" },
};

const listArguments = ["ids", "names", "group"];

function commandUses(
  argumentsByCommand: Readonly<Record<string, readonly string[]>>,
  send: (tried: TriedNode, command: string) => Promise<void>,
): Uses<TriedNode> {
  const uses: Record<string, Use<TriedNode>> = {
    "a request": (_, tried, text) => send(tried, text),
    "the name of a command": (_, tried, text) => send(tried, `{"command":${text}}`),
  };
  for (const [command, names] of Object.entries(argumentsByCommand)) {
    // Of two fields with one name, the later holds.
    const start = JSON.stringify({ command, ...usualArguments[command] }).slice(0, -1);
    if (command.endsWith(" ls"))
      uses[`an unknown field of ${command}`] = (_, tried, text) => send(tried, `${start},"unknown":${text}}`);
    for (const name of names) {
      uses[`${name} of ${command}`] = (_, tried, text) => send(tried, `${start},"${name}":${text}}`);
      if (listArguments.includes(name))
        uses[`one of the ${name} of ${command}`] = (_, tried, text) => send(tried, `${start},"${name}":[${text}]}`);
    }
  }
  return uses;
}

const tableArguments = Object.fromEntries(
  Object.entries(commandTable).map(([command, row]) => [command, Object.keys(row.arguments)]),
);

/** Gives the commands something to show. */
const fill: Uses<TriedNode> = {
  "data for the commands": async (value, { node }) => {
    const item = (node.client("items") as any)("a", "1");
    item.wait().catch(() => {});
    await item.keep(value);
  },
};

export const controlUses: Uses<TriedNode> = { ...fill, ...commandUses(tableArguments, control) };

export const dashboardUses: Uses<TriedNode> = {
  ...fill,
  ...commandUses(
    {
      ...tableArguments,
      overview: ["part"],
      status: ["part"],
      find: ["word"],
      "peers find": ["text", "skip"],
      turns: ["upTo"],
      search: ["text", "turn"],
      inspect: ["path", "turn"],
    },
    async (tried, command) => requireAnswer(await tried.ask(command)),
  ),
};
