/**
 * Goal: a release that knows no sorted files refuses data that have them, says why, and changes nothing. It would otherwise
 * take sleeping keys for missing ones. Method: the real releases, on the kept directory and archive.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { keptArchive, keptData } from "../fixtures/formats/sorted-1-app.ts";
import { releasesSince, unpackData } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";

const refusal = /MK_DIRECTORY_FORMAT.*(?:has format 2|records of format 5), which is newer/;

for (const release of releasesSince("0.2.0").filter(({ version }) => ["0.2.0", "0.3.0"].includes(version)))
  test(`${release.version} refuses a directory and an archive with sleeping keys`, async () => {
    const installed = new Installation(release, "0.2.0");
    const data = unpackData(keptData, join(installed.directory, "data"));
    const stored = (): Buffer[] =>
      readdirSync(data)
        .filter((name) => /^(?:log|snapshot|sorted)-/.test(name))
        .map((name) => readFileSync(join(data, name)));
    const before = stored();
    writeFileSync(
      join(installed.directory, "shop.ts"),
      'import { app } from "maceken";\nexport default app({ version: 1 });\n',
    );
    await assert.rejects(installed.node("shop.ts", "shop", data), refusal);
    for (const source of [data, keptArchive]) {
      const restore = installed.start("restore", source, "restored");
      await restore.ended;
      assert.match(restore.stderr, refusal);
      assert.equal(existsSync(join(installed.directory, "restored")), false);
    }
    // Its backup would lack the sorted files, and its check would not read them.
    for (const args of [
      ["backup", data, "backup"],
      ["verify", data],
    ]) {
      const command = installed.start(...args);
      await command.ended;
      assert.match(command.stderr, refusal);
    }
    assert.equal(existsSync(join(installed.directory, "backup")), false);
    assert.deepEqual(stored(), before);
  });
