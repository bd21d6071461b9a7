/**
 * Goal: the README's first commands work in cmd.exe. Method: the packed package, with its dependencies inside it, has the
 * layout of a built clone, whose example finds no maceken in any node_modules.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { anyError, home, modules, node, ownerOf, post, type Program, send, typed } from "./machine.ts";

const clone = join(home, "maceken");
const template = join(clone, "create-maceken/template");
renameSync(join(modules, "maceken"), clone);
renameSync(modules, join(clone, "node_modules"));
// The package is built and has its dependencies, so the step of `npm run dev` that would provide those has nothing to do.
mkdirSync(join(clone, "scripts"));
writeFileSync(join(clone, "scripts/set-up.mjs"), "");

const place = (): Promise<unknown> => post("customers/ann/place", ["apples", 2]);
const applesLeft = (): Promise<unknown> => post("stock/left", ["apples"], { port: 8081 });

async function startDev(): Promise<Program> {
  assert.match(readFileSync(join(clone, "README.md"), "utf8"), /^npm run dev$/m);
  const dev = typed("npm run dev", clone);
  await dev.prints(/Open http:\/\/localhost:3000|the process has ended/);
  assert.doesNotMatch(dev.output, anyError);
  return dev;
}

/** Runs each `curl` line that `dev` has printed. */
async function runPrintedCalls(dev: Program): Promise<{ args: string[]; status: number; answer: string }[]> {
  const results = [];
  for (const line of dev.output.match(/^curl .*/gm) ?? []) results.push(JSON.parse(await typed(line, clone).ends()));
  return results;
}

function edit(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}

test("`npm run dev` takes orders, and its nodes come back after each kind of kill", async (t) => {
  const dev = await startDev();
  const calls = await runPrintedCalls(dev);
  for (const { args, status, answer } of calls) {
    t.diagnostic(`curl got ${JSON.stringify(args)}, and the status ${status}`);
    assert.ok(Array.isArray(JSON.parse(args[1]!)));
    // The order whose name is in the example does not exist.
    assert.equal(status, args[2]!.endsWith("/ship") ? 404 : 200, answer);
  }
  assert.equal(calls.find(({ args }) => args[2]!.endsWith("/place"))?.answer, "1");
  assert.match((await send("http://localhost:3000")).text, /<button/);

  const before = (await applesLeft()) as number;
  const stock = join(clone, "data/stock");
  const kills = [
    () => process.kill(ownerOf(stock), "SIGKILL"),
    () => typed(`taskkill /f /pid ${ownerOf(stock)}`, clone).ends(),
    () => send("http://localhost:3000/nodes/stock", { method: "DELETE" }),
  ];
  for (const [index, kill] of kills.entries()) {
    const from = dev.output.length;
    await kill();
    assert.equal(await place(), index + 1);
    await dev.prints(/stock +\| the process was killed[^]*stock ready/, from);
  }
  assert.equal(await applesLeft(), before - 2 * kills.length);
});

test("the same data open after the sources have got CRLF, and a saved file restarts its node", async () => {
  const files = readdirSync(template).map((name) => join(template, name));
  for (const file of [...files.filter((each) => statSync(each).isFile()), join(clone, "package.json")])
    edit(file, (text) => text.replaceAll("\n", "\r\n"));
  const dev = await startDev();
  assert.equal(await place(), 4);

  let from = dev.output.length;
  edit(join(template, "stock.ts"), (text) => text.replace("not enough", "too few"));
  // orders.ts imports stock.ts, so both nodes restart.
  await dev.prints(/stock ready/, from);
  await dev.prints(/orders ready/, from);
  await assert.rejects(post("customers/ann/place", ["apples", 1000]), /too few apples/);

  from = dev.output.length;
  edit(join(template, "stock.ts"), (text) => text.replace('.service("stock"', '.service("store"'));
  const [, remove] = await dev.prints(/press Ctrl-C, `(.*)`/, from);
  await dev.killTree();
  await typed(remove!, clone).ends();
  assert.deepEqual(
    ["orders", "stock"].filter((name) => existsSync(join(clone, "data", name))),
    [],
  );
});

test("a printed call keeps the characters that mean something to cmd.exe", async () => {
  const text = '100% "%PATH%" & <é> ^ | !a! \\';
  const source = `import { app, Service } from "maceken";
export class Echo extends Service {
  static readonly messages = { say: true };
  say(text: ${JSON.stringify(text)}) {
    return text;
  }
}
export default app({ version: 1 }).service("echo", () => new Echo());`;
  writeFileSync(join(home, "echo.ts"), source);
  rmSync(join(clone, "data"), { recursive: true, force: true });
  const dev = node(["dist/bundle/maceken.js", "dev", "..\\echo.ts"], { cwd: clone });
  await dev.prints(/echo\/say/);
  const answers = (await runPrintedCalls(dev)).map(({ answer }) => JSON.parse(answer));
  assert.deepEqual(answers, [text]);
});
