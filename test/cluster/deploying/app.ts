/** An app whose processes misbehave in a deployment when certain files exist, and what the tests ask of it. */
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { partOf } from "#maceken/index.js";
import { until } from "../../lib/until.ts";
import { call, Folder } from "../../lib/harness.ts";
import { countersApp, keysOf } from "../../cli/run-parts.ts";

export const keys = keysOf(2);
/** A key of part 1 that the tests store, so that there is something to upgrade. */
export const storedKey = [..."abcdefgh"].find((key) => partOf(key, 2) === 1)!;

/**
 * Each file acts on part 1 of version 2. "slow": it does not finish loading. "stall": its first turn does not end once it
 * has paused the old process. "die": it is killed when it may write, and leaves the file "refuse": its upgrade throws.
 * "dawdle" acts on both parts: they block for two seconds when they may write.
 */
const tricks = `import { existsSync, rmSync, writeFileSync } from "node:fs";
const has = (name: string) => process.argv[3] === "1/2" && existsSync(name);
if (has("slow")) console.log("is slow");
while (has("slow")) await new Promise((resolve) => setTimeout(resolve, 50));
const refuses = has("refuse");
process.on("message", ({ say }: any) => {
  if (say === "open" && has("stall")) {
    rmSync("stall");
    console.log("stalls");
    process.kill(process.pid, "SIGSTOP");
  }
  if (say === "commit" && existsSync("dawdle")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
  if (say !== "commit" || !has("die")) return;
  rmSync("die");
  writeFileSync("refuse", "");
  process.kill(process.pid, "SIGKILL");
});
`;

export class Versions extends Folder {
  constructor() {
    super();
    const second = tricks + countersApp(2, 'upgraded() { if (refuses) throw new Error("not now"); }');
    // A nap of version 1 cannot go on in version 2.
    for (const [name, text] of [
      ["1", countersApp(1)],
      ["2", second.replace("await this.turn.sleep(ms);", "")],
    ]) {
      mkdirSync(join(this.path, name!));
      this.write(`${name}/package.json`, '{ "name": "shop", "type": "module" }');
      this.write(`${name}/counters.ts`, text!);
    }
  }

  has(name: string): boolean {
    return existsSync(join(this.path, name));
  }

  unset(name: string): void {
    rmSync(join(this.path, name));
  }
}

/** Waits until the parts answer with these versions. */
export async function runs(url: string, ...versions: number[]): Promise<void> {
  let seen: unknown[] = [];
  const versionOf = (key: string) => call(url, `/${key}/about`).then(({ body }) => body.version ?? body, String);
  const holds = async (): Promise<boolean> => {
    seen = await Promise.all(keys.map(versionOf));
    return String(seen) === String(versions);
  };
  await until(`the versions ${versions}`, holds, () => JSON.stringify(seen));
}
