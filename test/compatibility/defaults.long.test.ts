/**
 * Goal: an app gets `defaults` and goes back to a release that ignores it, with pages of both versions and a repeated request. Method: real
 * processes on the same data.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("defaults");

const program = `
import { app, Service } from "maceken";
export class Till extends Service {
  static readonly messages = { place: true, quote: { readOnly: true } };
  constructor(..._key) { super(); }
  orders = 0;
  place(count = 1, item) { this.orders++; return this.quote(count, item); }
  quote(count = 1, item) { return count + " " + item; }
}
export class Shop extends Till {}
export default app({ version: 1, defaults: "0.6" }).keyed("shops/:shop", Shop).keyed("shops/:shop/tills/:id", Till);
`;

const page = `
import { browserClient } from "maceken/browser";
const till = browserClient(process.argv[2]).tills("a", "1");
const placed = await till.place(undefined, "tea");
const quote = till.quote.live(undefined, "tea");
await new Promise((resolve) => quote.subscribe(() => quote.now().value && resolve()));
process.stdout.write(placed + ", " + quote.now().value, () => process.exit());
`;

for (const release of releasesSince("0.5.0").slice(0, 1))
  test(`the setting comes and goes with ${release.version}`, async () => {
    const [old, newest] = [new Installation(release, "0.5.0"), new Installation("newest", "0.5.0")];
    const data = join(root, "data");
    for (const { directory } of [old, newest]) {
      writeFileSync(join(directory, "till.ts"), program);
      writeFileSync(join(directory, "page.mjs"), page);
    }
    const run = ({ directory: cwd }: Installation, ...args: string[]): string =>
      execFileSync(process.execPath, args, { cwd, encoding: "utf8", timeout: 120_000 });
    const dryRun = (...more: string[]): string =>
      run(newest, "node_modules/maceken/bin/maceken.js", "upgrade", "--dry-run", "--strict", data, "till.ts", ...more);

    const answers = ["null tea", "1 tea", "null tea"];
    for (const [round, build] of [old, newest, old].entries()) {
      const node = await build.node("till.ts", "shop", data);
      for (let key = 0; key <= round; key++) {
        const headers = { "idempotency-key": `${key}`, accept: "application/json; maceken-skipped=0, */*" };
        assert.equal((await node.post("shops/a/place", [null, "tea"], headers)).body, answers[key]);
      }
      const url = `http://127.0.0.1:${(node.ready as unknown as { http: { port: number } }).http.port}`;
      assert.equal(run(old, "page.mjs", url), "null tea, null tea");
      assert.equal(run(newest, "page.mjs", url), `${answers[round]}, ${answers[round]}`);
      if (round === 0) assert.match(dryRun(), /defaults +none -> 0\.6\n.*owner exists: tills\n/s);
      else assert.equal(JSON.parse(dryRun("--json")).defaults?.to, build === old ? "0.6" : undefined);
      await node.kill();
    }
  });
