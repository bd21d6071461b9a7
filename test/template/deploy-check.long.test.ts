/** Goal: `npm run deploy:check` works in each template, and finds the mistake that docs/product.md shows. Method: new projects in git. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { edit } from "../docs/product-project.ts";
import { installedProject, packInto } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const top = scratchDirectory("deploy-check");
installedProject(top, packInto(top), ["@ai-sdk", "@better-auth", "ai", "better-auth", "zod"]);
const env = { ...process.env, NODE_TEST_CONTEXT: undefined };

function committedProject(name: string, ...options: string[]): string {
  execFileSync(process.execPath, ["node_modules/maceken/bin/maceken.js", "new", name, ...options], { cwd: top, env });
  const cwd = join(top, name);
  for (const args of ["init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm first"])
    execFileSync("git", args.split(" "), { cwd });
  return cwd;
}

function deployCheck(cwd: string): { readonly code: number | null; readonly text: string } {
  const { status, stdout, stderr } = spawnSync("npm", ["run", "deploy:check", "HEAD"], { cwd, env, encoding: "utf8" });
  return { code: status, text: stdout + stderr };
}

for (const [template, file] of [
  ["", "orders.ts"],
  ["express", "shop.ts"],
  ["hono", "shop.ts"],
  ["next", "shop.ts"],
  ["agent", "chat.ts"],
  ["product", "item.ts"],
] as const)
  test(`a harmless edit passes in the template ${template || "without options"}`, () => {
    const project = committedProject(`harmless${template}`, ...(template === "" ? [] : ["--with", template]));
    // A statement that declares nothing may change anything, so the check has to reach every wait.
    appendFileSync(join(project, file), "void 0;\n");
    const { code, text } = deployCheck(project);
    assert.equal(code, 0, text);
    assert.match(text, /deployed over HEAD, at any moment: \w+\n\nno violation found/);
  });

test("a waiting reminder that reads a new field is found in the product", () => {
  const project = committedProject("reminder", "--with", "product");
  edit(project, "item.ts", 'name = "";', 'name = ""; since = "";');
  edit(project, "item.ts", "this.borrower = userId;", 'this.borrower = userId; this.since = "Monday";');
  edit(project, "item.ts", " is due.`", " is due since ` + this.since");
  const { code, text } = deployCheck(project);
  assert.equal(code, 10, text);
  assert.match(text, /deployed meanwhile:\n.*sendMail: .* is due since "\)/);
});
