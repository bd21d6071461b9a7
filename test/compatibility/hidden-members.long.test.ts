/**
 * Goal: data in which a release has let a stored field hide a getter still start, with a warning, while the same edit is refused on data
 * that it has not reached. Method: each release runs the versions of a program, then the newest runs on its directory.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { releasesBefore } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { Installation } from "../lib/installation.ts";

const account = (members: string): Record<string, string> => ({
  "account.ts": `import { app, Service } from "maceken";
class Account extends Service {
  static readonly messages = { read: true };
  ${members}
  read() { return this.balance; }
}
export default app({ version: 1 }).service("account", () => new Account());
`,
});
const withField = account("balance = 100;");
const withGetter = account("get balance() { return 0; }");

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, withGetter);

// Later releases refuse to start with such a getter, so their data never have one.
for (const release of releasesBefore("0.4.0"))
  test(`a field that hides a getter in data of ${release.version}`, async () => {
    const released = new Installation(release, "0.1.0");
    const data = join(released.directory, "account-data");
    const readIn = async (installation: Installation): Promise<unknown> => {
      const node = await installation.node("account.ts", "bank", data);
      const { body } = await node.post("account/read", []);
      await node.kill();
      return body;
    };
    const dryRun = () => newest.start("upgrade", "--dry-run", data, "account.ts").ended;
    writeFiles(released.directory, withField);
    await readIn(released);
    assert.match((await dryRun()).stderr, /MK_FIELD_HIDES_MEMBER/);

    writeFiles(released.directory, withGetter);
    await readIn(released);
    assert.equal(await readIn(newest), 100);
    assert.match((await dryRun()).stdout, /Account\.balance hides the getter[^]*It would start/);
  });
