/** Goal: `maceken check --deployed` works on real projects, and leaves them as they are. Method: the packed command in git repositories. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { test } from "node:test";
import { linkedProject, packInto, repository, writeFiles } from "../../lib/consumer-project.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { bank, day, shop, world } from "./commit.ts";

const top = scratchDirectory("deployed");
const temporary = join(top, "temporary");
mkdirSync(temporary);
const { dependencies } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8"));
linkedProject(top, packInto(top), Object.keys(dependencies));

const git = (cwd: string, ...args: string[]): string =>
  execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
    cwd,
    encoding: "utf8",
    stdio: "pipe",
  });

function maceken(cwd: string, ...args: string[]): { readonly code: number | null; readonly text: string } {
  const main = join(top, "node_modules/maceken/dist/bundle/main.js");
  const env = { ...process.env, TMPDIR: temporary, NODE_TEST_CONTEXT: undefined, GIT_CEILING_DIRECTORIES: top };
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], { cwd, env, encoding: "utf8" });
  assert.deepEqual(
    readdirSync(temporary).filter((name) => name.startsWith("maceken-release")),
    [],
  );
  return { code: status, text: stdout + stderr };
}

const prices = (factor: number): string =>
  `export const price = () => 500 / ${factor}; export const cents = (price: number) => price * ${factor};`;

/** A monorepo whose shop has its prices from another package. The last commit changes their unit. */
function monorepo(name: string, ignored = ""): { readonly root: string; readonly app: string } {
  const root = join(top, name);
  const place = `async place() { const due = price(); this.status = "open"; ${day} await bank().charge(cents(due)); this.status = "paid"; }`;
  writeFiles(root, {
    ".gitignore": `node_modules\n*.trace.json\n*.html\n${ignored}`,
    "package.json": `{ "name": "all", "private": true }`,
    "packages/prices/package.json": `{ "name": "@acme/prices", "type": "module", "exports": "./lib/index.ts" }`,
    "packages/prices/lib/index.ts": prices(100),
    "apps/shop/package.json": `{ "name": "shop", "type": "module" }`,
    "apps/shop/src/shop.ts": shop(place, { top: `import { cents, price } from "./parts/old.js";` }),
    "apps/shop/src/parts/old.ts": `export * from "@acme/prices";`,
    "apps/shop/src/bank.ts": bank(),
    "apps/shop/src/world.ts": world(),
  });
  mkdirSync(join(root, "node_modules/@acme"), { recursive: true });
  symlinkSync(join(root, "packages/prices"), join(root, "node_modules/@acme/prices"), "junction");
  git(root, "init", "-q");
  git(root, "add", ".");
  git(root, "commit", "-qm", "euros");
  rmSync(join(root, "apps/shop/src/parts"), { recursive: true });
  writeFiles(root, {
    "packages/prices/lib/index.ts": prices(1),
    "apps/shop/src/shop.ts": shop(place, { top: `import { cents, price } from "@acme/prices";` }),
  });
  git(root, "commit", "-qam", "cents");
  return { root, app: join(root, "apps/shop") };
}

const { root, app } = monorepo("whole");
const filesOfGit = (): string[] =>
  readdirSync(join(root, ".git"), { recursive: true, encoding: "utf8" }).map(
    (path) => `${path} ${statSync(join(root, ".git", path)).mtimeMs}`,
  );

test("the packages of a monorepo are old too, the trace can be replayed, and the repository stays as it is", () => {
  const before = filesOfGit();
  const found = maceken(app, "check", "src/world.ts", "--deployed", "HEAD~1", "--html", "trace.html");
  assert.equal(found.code, 10, found.text);
  assert.match(
    found.text,
    /deployed over HEAD~1, at any moment: shop\n[^]*is deployed[^]*bank\.charge\(5\)[^]*change a copy/,
  );
  assert.match(
    readFileSync(join(app, "trace.html"), "utf8"),
    /is deployed[^]*under way: orders\/1\.place waits for a timer/,
  );
  const generated = maceken(app, "check", "src/shop.ts", "src/bank.ts", "--deployed", "HEAD~1");
  assert.equal(generated.code, 10, generated.text);
  assert.deepEqual(filesOfGit(), before);
  assert.equal(git(root, "status", "--porcelain"), "");

  git(root, "commit", "-q", "--allow-empty", "-m", "later");
  for (const trace of ["world.trace.json", "shop.trace.json"])
    assert.match(maceken(root, "replay", `apps/shop/${trace}`).text, /is deployed[^]*every step did what was recorded/);
  git(root, "reset", "-q", "HEAD~1");
});

test("a folder stands for the project or for one package of it, and wins over a revision", () => {
  git(top, "clone", "-q", root, "checkout");
  git(join(top, "checkout"), "checkout", "-q", "HEAD~1");
  const whole = maceken(app, "check", "src/world.ts", "--deployed", join(top, "checkout"));
  assert.equal(whole.code, 10, whole.text);
  assert.equal(maceken(app, "replay", "world.trace.json").code, 0);
  symlinkSync(join(top, "checkout"), join(app, "HEAD"), "junction");
  assert.equal(maceken(app, "check", "src/world.ts", "--deployed", "HEAD").code, 10);
  rmSync(join(app, "HEAD"));
  const part = maceken(app, "check", "src/world.ts", "--deployed", join(top, "checkout/apps/shop"), "--strict");
  assert.equal(part.code, 11, part.text);
  assert.match(part.text, /present version of files that its release lacks: .*packages.prices.lib.index\.ts/);
});

test("a package whose build is not committed is a gap", () => {
  const built = monorepo("built", "lib/\n");
  const { code, text } = maceken(built.app, "check", "src/world.ts", "--deployed", "HEAD~1", "--json");
  assert.deepEqual(
    [code, JSON.parse(text).verdict, JSON.parse(text).gaps.map(({ kind }: any) => kind)],
    [0, "holds with gaps", ["borrowed"]],
  );
});

test("a message that refuses all generated values gives 11, until the histories of a node have a call of it", () => {
  const cwd = join(top, "histories");
  const text = (factor: number): string =>
    shop(`price = 0; place(code: string) { if (code.length * 3 !== 21) throw new Rejection("no such code"); void this.work(); }
      async work() { this.price = ${500 / factor}; ${day} this.status = String(this.price * ${factor}); }`).replace(
      "Order)",
      `Order, { history: "1 d" })`,
    );
  writeFiles(cwd, { "package.json": `{ "name": "histories", "type": "module" }`, "shop.ts": text(100) });
  writeFiles(cwd, {
    "old/package.json": `{ "name": "histories", "type": "module" }`,
    "old/shop.ts": text(100),
    "serve.ts": `import { startNode } from "maceken"; import shop from "./shop.ts";
      const node = await startNode({ app: shop, name: "shop", data: "data" });
      await (node.client as any)("orders")("7").place("XK-2041");
      await node.stop();`,
  });
  execFileSync(process.execPath, ["--import", "maceken/register", "serve.ts"], { cwd, stdio: "pipe" });
  writeFiles(cwd, { "shop.ts": text(1) });
  const blind = maceken(cwd, "check", "shop.ts", "--deployed", "old");
  assert.equal(blind.code, 11, blind.text);
  assert.match(blind.text, /inconclusive.*\n.*place: no call was accepted: .*no such code.*examples: \[CODE\]/);
  assert.match(blind.text, /^The clock moves only once in a run\. .*check a world instead\.$/m);
  const found = maceken(cwd, "check", "shop.ts", "--deployed", "old", "--from", "data");
  assert.equal(found.code, 10, found.text);
  assert.match(found.text, /place\("XK-2041"\)\n {2}deployed meanwhile:\n.*status: "5"/);
  assert.match(maceken(cwd, "replay", "shop.trace.json").text, /every step did what was recorded/);
});

test("what cannot be checked is an error that says why", () => {
  git(top, "clone", "-q", "--depth", "1", pathToFileURL(root).href, "shallow");
  writeFiles(top, {
    "plain/package.json": `{ "name": "plain", "type": "module" }`,
    "plain/bank.ts": bank(),
    "empty/note": "",
  });
  for (const [cwd, args, expected] of [
    [
      join(top, "shallow/apps/shop"),
      ["src/bank.ts", "--deployed", "HEAD~1"],
      /nor a commit of this shallow clone[^]*fetch-depth: 0/,
    ],
    [app, ["src/world.ts", "--deployed", "v9"], /v9 is neither a folder nor a commit of this repository/],
    [app, ["src/world.ts", "--deployed", join(top, "empty")], /has neither world\.ts nor a module that it imports/],
    [join(top, "plain"), ["bank.ts", "--deployed", "HEAD"], /HEAD is no folder, and git fails: .*not a git repository/],
    [app, ["src/world.ts", "--rollback"], /need --deployed/],
    [app, ["src/world.ts", "--deployed", "HEAD", "--faults", "lost disk"], /cannot be combined with --faults/],
  ] as const) {
    const { code, text } = maceken(cwd, "check", ...args);
    assert.equal(code, 2, text);
    assert.match(text, expected);
  }
});
