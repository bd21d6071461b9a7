/**
 * Goal: a script can stop a deployment that likely harms the data, and data that a release has harmed already still start. Method: real
 * processes, with a node in one piece and one in parts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder } from "../lib/harness.ts";

const program = (members: string, parameters: string): string => `import { app, Service } from "maceken";
export class Tickets extends Service {
  static readonly messages = { take: true };
  ${members}
  take() { this.turn.schedule(this.expire, 3_600_000, "ann"); return this.next(); }
  async expire(${parameters}) { await this.turn.sleep(1); }
}
export default app({ version: 1 }).keyed("tickets/:key", Tickets, { wasUnnamed: true }).http({ exactPaths: false });
`;
const counter = (field: string): string => `${field} = 0; next() { return ++this.${field}; }`;
const keys = ["a", "b", "c", "d", "e"];

for (const parts of [[], ["--parts", "2"]])
  test(`--strict fails on warnings, and passes once the field is renamed ${parts.join(" ")}`, async () => {
    const folder = new Folder();
    const takeAll = async (): Promise<unknown[]> => {
      const node = folder.start(["run", "app.ts", "--name", "shop", "--data", "data", "--http", "0", ...parts]);
      const url = await node.url();
      const numbers = await Promise.all(keys.map(async (key) => (await call(url, `/${key}/take`)).body));
      await node.kill("SIGTERM");
      return numbers;
    };
    const dryRun = (...flags: string[]) => folder.run("upgrade", "--dry-run", ...flags, "data", "app.ts");
    folder.write("app.ts", program(counter("last"), "who: string"));
    await takeAll();

    folder.write("app.ts", program(counter("#number"), "who: string, why: string"));
    const plain = await dryRun();
    assert.equal(plain.code, exitCode.ok);
    assert.match(plain.stdout, /warnings +! Tickets has lost last and gained #number[^]*There are 2 warnings/);
    const strict = await dryRun("--strict", "--json");
    const { starts, warnings } = JSON.parse(strict.stdout) as { starts: boolean; warnings: { kind: string }[] };
    assert.deepEqual(
      [strict.code, starts, warnings.map(({ kind }) => kind)],
      [exitCode.appFailed, true, ["field-replaced", "parameters-changed"]],
    );

    const renamed = `static renamedFields = { last: "#number" }; ${counter("#number")}`;
    folder.write("app.ts", program(renamed, "who: string, why?: string"));
    const passed = await dryRun("--strict");
    assert.equal(passed.code, exitCode.ok, passed.stdout);
    assert.match(passed.stdout, /> last +renamed to #number/);
    assert.doesNotMatch(passed.stdout, /outline/);
    assert.deepEqual(await takeAll(), [2, 2, 2, 2, 2]);
  });
