/** A node in this process, which a test can restart and give an operator's commands. */
import { join } from "node:path";
import type { TestContext } from "node:test";
import { startNode } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import type { EffectReports } from "#maceken/observe/state/effects.js";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";

export async function started<S>(t: TestContext, definition: Parameters<typeof startNode<S>>[0]["app"]) {
  const folder = temporaryDirectory("effects");
  const notes: string[] = [];
  const data = join(folder, "data");
  const start = () =>
    startNode({
      app: definition,
      name: "a",
      data,
      onNote: ({ level, message }) => void notes.push(`${level} ${message}`),
    });
  const run = {
    node: await start(),
    notes,
    data,
    /** `meanwhile` runs while the node is stopped. */
    async restart(meanwhile?: () => unknown) {
      await run.node.stop();
      await meanwhile?.();
      run.node = await start();
    },
    command: async (request: object) => (await nodeInternals(run.node).commands())(request),
    effects: async () => ((await run.command({ command: "effects ls" })) as EffectReports).effects,
  };
  t.after(async () => {
    await run.node.stop();
    removeDirectory(folder);
  });
  return run;
}
