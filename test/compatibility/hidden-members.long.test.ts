/**
 * Goal: data in which a release has let a stored field hide a getter still start, with a warning, while the same edit is refused on data
 * that it has not reached. Method: kept data of the program with a field, and after it has got the getter.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { olderData, writersOf } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";

const account = `import { app, Service } from "maceken";
class Account extends Service {
  static readonly messages = { read: true };
  get balance() { return 0; }
  read() { return this.balance; }
}
export default app({ version: 1 }).service("account", () => new Account());
`;

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, { "account.ts": account });

// Later releases refuse to start with such a getter, so their data never have one.
for (const writer of writersOf("hidden-members"))
  test(`a field that hides a getter in data of ${writer}`, async () => {
    const kept = olderData("hidden-members", writer);
    const dryRun = (folder: string) => newest.start("upgrade", "--dry-run", join(kept, folder), "account.ts").ended;
    assert.match((await dryRun("field")).stderr, /MK_FIELD_HIDES_MEMBER/);

    const node = await newest.node("account.ts", "bank", join(kept, "getter"));
    assert.equal((await node.post("account/read", [])).body, 100);
    await node.kill();
    assert.match((await dryRun("getter")).stdout, /Account\.balance hides the getter[^]*It would start/);
  });
