/**
 * Goal: a node with one huge collection restarts with the heap in which it ran, and can then write a snapshot. Method: real
 * processes with a small heap, and collections just below and above the sizes at which the engine doubles their tables: 699,051
 * properties, and 2^20 entries.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import type { Sort } from "./collections.ts";
import { NodeProcess, smallHeapMebibytes as heapMebibytes } from "./node-process.ts";

const program = fileURLToPath(new URL("./collections.ts", import.meta.url));
const batch = 10_000;
/** A table counts against the heap's limit only once it is old. With a small young generation, that is not left to chance. */
const engine = ["--max-semi-space-size=1"];

/** "fill" adds texts until the node refuses them. `texts` and `drafts` are megabytes. */
type Step = "snapshot" | "restart" | "fill" | { growTo: number } | { texts: number } | { drafts: number };

const cases: readonly (readonly [Sort, string, readonly Step[]])[] = [
  ["names", "the snapshot has the doubled table", [{ growTo: 700_000 }, "fill", "snapshot"]],
  [
    "names",
    "the table doubles after garbage in the log",
    [{ growTo: 690_000 }, "snapshot", { drafts: 20 }, { growTo: 700_000 }],
  ],
  [
    "map",
    "the table doubles after garbage in the log",
    [{ texts: 15 }, { growTo: 1_040_000 }, "snapshot", { drafts: 18 }, { growTo: 1_050_000 }],
  ],
  ["map", "the heap fills after a restart", [{ growTo: 1_050_000 }, { texts: 8 }, "restart", "fill", "snapshot"]],
  ["numbers", "the heap fills after a restart", [{ growTo: 1_100_000 }, { texts: 30 }, "restart", "fill", "snapshot"]],
  ["ids", "the heap fills beside the doubled table", [{ growTo: 750_000 }, "fill", "snapshot"]],
];

for (const [sort, name, steps] of cases)
  test(`${sort}: a node restarts in its heap when ${name}`, async (t) => {
    const root = temporaryDirectory("restarts");
    const [port] = (await freePorts(1)) as [number];
    const data = join(root, "data");
    const start = (): NodeProcess => new NodeProcess({ program, name: "depot", data, port, heapMebibytes, engine });
    let node = start();
    t.after(async () => {
      await node.close();
      removeDirectory(root);
    });
    const repeat = async (times: number, method: string, ...args: unknown[]): Promise<void> => {
      const isAccepted = async (): Promise<boolean> => {
        const { status, body } = await node.ask(`warehouse/${method}`, args);
        // A snapshot that is under way may keep the previous table in memory for a moment.
        assert.ok(status === 200 || body.includes("are in use"), `${method}: ${body} ${node.stderr}`);
        return status === 200;
      };
      for (let i = 0; i < times; i++) await until(`${method} is accepted`, isAccepted, () => node.stderr);
    };
    /** On a busy machine, a node that writes a huge object may be silent for longer than a command waits. */
    const command = async (...args: string[]): Promise<string> => {
      for (let tries = 1; ; tries++) {
        try {
          return await node.command(...args);
        } catch (error) {
          if (tries === 3 || !String(error).includes("MK_NODE_SILENT")) throw error;
        }
      }
    };
    const fill = async (): Promise<void> => {
      let status = 200;
      while (status === 200) ({ status } = await node.ask("warehouse/keepText", []));
      assert.equal(status, 503, node.stderr);
    };
    await node.ready();
    let count = 0;
    for (const step of [...steps, "restart", "snapshot"] as const) {
      if (step === "snapshot") await command("compact", data);
      else if (step === "fill") await fill();
      else if (step === "restart") {
        await node.close();
        node = start();
        await node.ready();
      } else if ("texts" in step) await repeat(step.texts, "keepText");
      else if ("drafts" in step) await repeat(step.drafts, "replaceDraft");
      else {
        await repeat((step.growTo - count) / batch, "add", sort, batch);
        count = step.growTo;
      }
    }
    assert.match(await command("inspect", data, "warehouse.added"), new RegExp(`\\b${count}\\b`));
    assert.equal(node.exit, undefined, node.stderr);
  });
