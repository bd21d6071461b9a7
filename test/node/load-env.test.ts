/** Goal: `loadEnv` loses no setting, however an editor has saved the file. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { loadEnv } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";

const file = join(scratchDirectory("env"), ".env");

test("marks, blank lines with spaces, comments and UTF-16 hide no setting, and the environment comes first", () => {
  loadEnv(file);
  process.env["ENV_TEST_SET"] = "";
  for (const between of ["", " ", "\t ", "\u00a0", "\ufeff", "# a\n  # b", "# a\n  ", "  # it's"])
    for (const lineEnd of ["\n", "\r\n"])
      for (const [mark, encoding] of [
        ["", "utf8"],
        ["\ufeff", "utf8"],
        ["\ufeff", "utf16le"],
      ] as const) {
        const text = `${mark}ENV_TEST_A=1\n${between}\nENV_TEST_B="b"\n${between}\nENV_TEST_C=\n${between}\nENV_TEST_D=4\nENV_TEST_SET=5`;
        writeFileSync(file, text.replaceAll("\n", lineEnd), encoding);
        for (const name of "ABCD") delete process.env[`ENV_TEST_${name}`];
        loadEnv(file);
        const values = [..."ABCD", "SET"].map((name) => process.env[`ENV_TEST_${name}`]);
        assert.deepEqual(values, ["1", "b", "", "4", ""], JSON.stringify(text));
      }
});

test("a setting in another encoding is refused, and a comment is not", () => {
  const mixed = Buffer.concat([Buffer.from("A=1\n"), Buffer.from("ENV_TEST_E=1\n", "utf16le")]);
  for (const bytes of [Buffer.from("ENV_TEST_E=1\n", "utf16le"), mixed, Buffer.from("ENV_TEST_E=Zoë", "latin1")]) {
    writeFileSync(file, bytes);
    assert.throws(() => loadEnv(file), { code: "MK_USAGE", message: /is not saved as UTF-8/ });
  }
  writeFileSync(file, "# Zoë\nENV_TEST_E=2", "latin1");
  loadEnv(file);
  assert.equal(process.env["ENV_TEST_E"], "2");
});
