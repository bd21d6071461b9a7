/**
 * One node of the campaign, to be killed at any instant. Told everything by one JSON argument; says over IPC that it is ready,
 * what is durable, when it snapshots, and, asked, what its state is. Takes snapshots all the time.
 */
import { appendFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type App, startNode } from "maceken";
import { nodeInternals } from "../lib/bundled-internals.ts";
import { fleetApp } from "./fleet-services.ts";
import { halfDoneIn, keysApp } from "./keys-services.ts";
import { reportOf } from "./report.ts";
import { appOf, deadlyExitCode, isDeadly } from "./services.ts";

export interface CampaignNodeOptions {
  readonly name: string;
  readonly data: string;
  readonly listen: string;
  readonly http: string;
  readonly peers: Readonly<Record<string, string>>;
  /** Where the outside effect writes "key id" lines. */
  readonly effectsFile: string;
  readonly durable: boolean;
  /** Of a fleet: the node that the ring goes on to. */
  readonly next?: string;
  /** Chooses the workload of erasures and rebuilds. */
  readonly keys?: { readonly edition: number };
  /** How long each sync takes, at least. */
  readonly syncDelayMs?: number;
}

const options = JSON.parse(process.argv[2]!) as CampaignNodeOptions;
const { name, data, listen, http, peers, durable } = options;

/** Fails now and then before and after it has done its work, as the world does. */
async function print([id]: [id: string], { idempotencyKey }: { idempotencyKey: string }): Promise<string> {
  if (durable && isDeadly(id)) {
    await delay(Math.random() * 20);
    process.exit(deadlyExitCode);
  }
  if (Math.random() < 0.02) throw new Error("the printer is out of paper");
  appendFileSync(options.effectsFile, `${idempotencyKey} ${id}\n`);
  if (Math.random() < 0.02) throw new Error("the printer does not answer");
  return `printed ${id}`;
}

function chooseApp(): App {
  if (options.keys !== undefined) return keysApp(options.keys.edition);
  return options.next === undefined ? appOf(name, print) : fleetApp(name, options.next);
}

let hasBegunRebuild = false;
process.once("disconnect", () => process.exit(0));
const node = await startNode({
  app: chooseApp(),
  name,
  data,
  listen,
  http,
  peers,
  durable,
  // The default under a test compares the whole heap, which is slow with thousands of keys.
  audit: options.keys === undefined ? undefined : "rolling",
  onNote: (note) => {
    hasBegunRebuild ||= note.message.includes(" is rebuilt from ");
    if (note.level === "error")
      process.stderr.write(`${note.code ?? ""} ${note.message} ${JSON.stringify(note.fields ?? {})}\n`);
  },
});
const { erasure, rebuild } = halfDoneIn(nodeInternals(node).kernel.view.state);
process.send!({ kind: "ready", turn: node.turn, resumed: { erasure, rebuild: rebuild && !hasBegunRebuild } });
process.once("SIGTERM", () => void node.stop().then(() => process.exit(0)));
process.on("message", (message) => {
  if ((message as { kind: string }).kind === "report") process.send!({ kind: "report", report: reportOf(node) });
});
setInterval(() => process.send!({ kind: "durable", turn: node.turn }), 5);

// Snapshots one after the other: about a third of all kills strike while one is written.
for (;;) {
  await delay(10 + Math.random() * 60);
  process.send!({ kind: "snapshot", running: true });
  await nodeInternals(node).snapshot();
  process.send!({ kind: "snapshot", running: false });
}
