// node --import maceken/register main.ts [--port 8080] [--data data] [--awake-memory 64MB]
import { parseArgs } from "node:util";
import { startNode } from "maceken";
import app from "./conduit.ts";
import { serverOf } from "./server.ts";

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { port: text, data: text, "awake-memory": text } });
const { port = "8080", data = "data/conduit" } = values;
const awakeMemoryBytes = values["awake-memory"] as `${number}MB` | undefined;

// The node has no port of its own, so only the routes can send it messages.
const node = await startNode({ app, name: "conduit", data, awakeMemoryBytes });
export type ConduitNode = typeof node;

serverOf(node).listen(Number(port), "127.0.0.1", () => console.log(`conduit is ready: http://127.0.0.1:${port}/api`));
