/**
 * Goal: sources and package.json as editors and Windows' tools save them work, or the message says that the encoding is the cause. Method: one
 * module, saved in each encoding, through the loader's compiler.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CompileCache } from "#maceken/compile/loader/cache.js";
import { classPathOf } from "#maceken/compile/text/class-path.js";
import { SourceCompiler } from "#maceken/compile/loader/source-compiler.js";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("encodings");

const text = `// Grüße\nexport class Shop { name: string = "Zoë"; }\n`;
const compiler = new SourceCompiler(new CompileCache(undefined), {
  version: "",
  earlierMaps: false,
});

function compiled(name: string, bytes: Buffer): string {
  const file = join(root, name);
  writeFileSync(file, bytes);
  return compiler.compile(file, readFileSync(file, "utf8"), undefined).code.replace(/\n\/\/# sourceMappingURL.*/s, "");
}

test("UTF-8 with and without a byte-order mark is the same module", () => {
  const plain = compiled("a.ts", Buffer.from(text));
  assert.ok(plain.includes(`"Zoë"`) && !plain.includes("Warning"));
  assert.equal(compiled("a.ts", Buffer.from(`\ufeff${text}`)), plain);
});

test("UTF-16 is refused, whichever way round and with a mark or without", () => {
  for (const mark of ["", "\ufeff"]) {
    const little = Buffer.from(mark + text, "utf16le");
    for (const bytes of [little, Buffer.from(little).swap16()])
      for (const name of ["b.ts", "b.js", "b.mjs"])
        assert.throws(() => compiled(name, bytes), {
          code: "MK_COMPILE_FAILED",
          ...(mark && { remedy: /writes UTF-16/ }),
        });
  }
});

test("another encoding is refused with the line where characters are lost", () => {
  assert.throws(() => compiled("c.ts", Buffer.from(text, "latin1")), {
    code: "MK_COMPILE_FAILED",
    message: /c\.ts:2: the file is not saved as UTF-8/,
    remedy: /Save it as UTF-8/,
  });
  assert.doesNotMatch(compiled("d.ts", Buffer.from(text.replace("ë", "e"), "latin1")), /emitWarning/, "a comment only");
  assert.doesNotMatch(compiled("e.ts", Buffer.from(`export const lost = "\ufffd";`)), /emitWarning/, "written so");
});

test("package.json may have a byte-order mark", () => {
  const folder = join(root, "package");
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), `\ufeff{ "name": "shop", "type": "module" }`);
  assert.equal(classPathOf(join(folder, "src/app.ts")), "shop/app");
});
