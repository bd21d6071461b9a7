/**
 * Goal: to a node of each release, a node in parts is one peer with one key and address, and parts of both versions make one node. Method: real
 * processes, SIGKILL, and numbers that each end checks.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { partOf } from "maceken";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, {
  "lines.ts": `import { app } from "maceken";
import { Line } from "./line.ts";
export default app({ version: 1 }).keyed("lines/:id", Line, { wasUnnamed: true }).http({ exactPaths: false });
`,
});
const data = scratchDirectory("parts");

for (const release of runnableReleases()) {
  const older = new Installation(release, "0.1.0");

  test(`${release.version} exchanges numbers with a key in another part than the first, while both parts are killed`, async () => {
    const parts = 4;
    const index = partOf("line", parts);
    assert.notEqual(index, 0);
    const [here, there] = await freePorts(2);
    const peering = (own: number, peer: string, port: number): string[] => [
      "--listen",
      `127.0.0.1:${own}`,
      "--peer",
      `${peer}=127.0.0.1:${port}`,
    ];
    const folder = (name: string): string => join(data, `${release.version}-${name}`);
    const old = await older.node("line.ts", "old", folder("old"), ...peering(here!, "lines", there!));
    const options = ["--parts", String(parts), ...peering(there!, "old", here!)];
    const lines = await newest.node("lines.ts", "lines", folder("lines"), ...options);
    const most = 1_000;
    await old.post("line/begin", ["lines", most]);
    // A part that is still starting refuses the request without running it.
    await eventually("the line begins", async () => {
      const { status, body } = await lines.post("line/begin", ["old", most]);
      return status < 300 || body;
    });
    const stateOf = (node: RunningNode) =>
      node.post("line/state", []).then(
        ({ body }) => body,
        () => ({}),
      );
    const pids = lines.ready["pids"] as number[];
    for (const [killed, taken] of [
      [index, 100],
      [0, 400],
    ] as const) {
      await eventually("numbers arrive", async () => {
        const state = await stateOf(old);
        return state.taken >= taken || state;
      });
      process.kill(pids[killed]!, "SIGKILL");
    }
    const all = { sent: most, taken: most, answered: most, wrong: [] };
    for (const node of [old, lines])
      await eventually("all arrive", async () => {
        const state = await stateOf(node);
        return isDeepStrictEqual(state, all) || state;
      });
    await Promise.all([old.kill(), lines.process.kill("SIGTERM")]);
  });

  test(`a part of ${release.version} talks with a new one, which misses it only while it hangs`, async () => {
    const program = `import { app, startNode } from "maceken";
import { Line } from "./line.ts";
const [part, data] = process.argv.slice(2);
const node = await startNode({ app: app({ version: 1, defaults: "0.9" }).keyed("lines/:id", Line), name: "lines", part, data, slowTurnMs: 0 });
for (const key of ["ann", "eve"]) await node.client("lines")(key).state();
setTimeout(() => console.log("idle for long enough"), 6_000);
`;
    assert.notEqual(partOf("ann", 2), partOf("eve", 2));
    const [own, other] = [newest, older].map((installation, index) => {
      writeFiles(installation.directory, { "part.mjs": program });
      const folder = join(data, `${release.version}-mixed`);
      return installation.start("--import", "maceken/register", "part.mjs", `${index}/2`, folder);
    });
    await Promise.all([own!.until(/idle/), other!.until(/idle/)]);
    assert.doesNotMatch(own!.stderr + other!.stderr, /hangs|MK_/);
    other!.child.kill("SIGSTOP");
    await own!.until(/part 1 of lines hangs/, "stderr");
    await Promise.all([own!.kill("SIGKILL"), other!.kill("SIGKILL")]);
  });
}
