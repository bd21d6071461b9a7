/**
 * Goal: a message or an effect that ends its process is found also where each process runs on another machine (fault 17): in a
 * container without a volume, nothing of the last one is left but what is in the database. Method: each start has an empty directory for
 * temporary files.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, servicesModule } from "../lib/harness.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

const shop = `import { effect } from "maceken";
import { appOf, EffectUser, FaultyCounter } from "./services.ts";
const effects = { mail: effect(async () => { await new Promise((next) => setTimeout(next, 1_000)); process.abort(); }) };
export default appOf({ shop: FaultyCounter, mailer: EffectUser }).outside(effects);
`;

export function testDeadly(servers: () => PostgresPair): void {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("shop.ts", shop);
  let machines = 0;
  const start = (name: string) => {
    const TMPDIR = join(folder.path, `machine-${++machines}`);
    mkdirSync(TMPDIR);
    return folder.start(["run", "shop.ts", "--name", name, "--log", servers().url, "--http", "0"], { TMPDIR });
  };

  for (const [cause, path, args, what] of [
    ["timer", "/shop/dieLater", ["abort", 1_000], "shop.die"],
    ["effect", "/mailer/tell", ["mail"], "outside mail"],
  ] as const) {
    test(`F17: what ends its process on each machine is a dead letter in the end: ${cause}`, async () => {
      let node = start(cause);
      assert.equal((await call(await node.url(), path, ...args)).status, 200);
      let ends = 0;
      const letters = async (): Promise<readonly { readonly what: string }[]> => {
        const { code, stdout, stderr } = await folder.run("dead", "ls", cause, "--log", servers().url, "--json");
        if (code === exitCode.ok) return JSON.parse(stdout);
        // The node may end while the command talks to it, or still be starting.
        assert.match(stderr, /"code":"MK_(NODE_SILENT|HELD_BACK)"/);
        return [];
      };
      // Two stops in a row may go by before a process writes down what it runs.
      for (; ends < 8; ends++) {
        const ended = node.ended.then(() => true);
        const survives = until("a letter", async () => (await letters()).length > 0).then(() => false);
        if (!(await Promise.race([ended, survives]))) break;
        node = start(cause);
      }
      assert.ok(ends >= 6 && ends <= 7, `${ends} ends`);
      assert.deepEqual(
        (await letters()).map((letter) => letter.what),
        [what],
      );
      // `dieLater` has counted, and `die` has not.
      assert.equal((await call(await node.url(), "/shop/add")).body, cause === "timer" ? 2 : 1);
      assert.equal((await node.kill("SIGTERM")).code, 0);
    });
  }
}
