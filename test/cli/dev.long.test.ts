/**
 * Goal: `maceken dev` is there for somebody who writes a program: killed processes start again, errors wait for the next save, new code goes on with the old state. Method: a
 * service of new projects, edited while a real process runs it. That two nodes are connected and survive kill -9 is seen in
 * test/docs/readme-commands.long.test.ts.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { repository } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { isAlive } from "../lib/started.ts";
import { bankApp, call, Folder, type Started } from "../lib/harness.ts";
import { until } from "../lib/until.ts";

const stock = readFileSync(join(repository, "create-maceken/template/stock.ts"), "utf8");

const folder = new Folder();
let dev: Started;

test("a program is edited while it runs, at the port that was asked for", async () => {
  folder.write("stock.ts", stock);
  const [port] = await freePorts(1);
  dev = folder.start(["dev", "shop=stock.ts", "--http", String(port)]);
  const [, url] = await dev.until(/^curl --json '\["apples", 1\]' (localhost:\d+)\/stock\/take$/m);
  assert.equal(url, `localhost:${port}`);
  assert.match(dev.stdout, /^shop \| maceken: shop ready, a new node in data\/shop, /);
  assert.deepEqual(await call(`http://${url}`, "/stock/take", "apples", 1), { status: 200, body: 99 });

  folder.write(
    "stock.ts",
    `import { size } from "./size.ts";\n${stock.replace("?? 0;", "* size;").replace("100", "500")}`,
  );
  await dev.until(
    /^shop \| MK_FILE_FAILED: stock\.ts:1: there is no file size\.ts\n[\s\S]*when you save one of its files$/m,
  );
  folder.write("size.ts", "export const size = 2;");
  await dev.until(
    /MK_FILE_FAILED[\s\S]* ready[\s\S]*^shop \| stock\.items has changed, but the node keeps what it has stored/m,
  );
  assert.deepEqual(await call(`http://${url}`, "/stock/left", "apples"), { status: 200, body: 198 });

  folder.write("stock.ts", stock.replaceAll("Stock", "Store"));
  await dev.until(/^shop \| MK_CLASS_MISSING: [\s\S]*press Ctrl-C, `rm -r data\/shop`/m);
});

test("the name of a node is coloured, and its escape sequences are not shown as text", async () => {
  const project = new Folder();
  project.write("stock.ts", stock);
  const [port] = await freePorts(1);
  const coloured = project.start(["dev", "shop=stock.ts", "--http", String(port)], { FORCE_COLOR: "1" });
  await coloured.until(/shop ready/);
  assert.ok(coloured.stdout.includes("\u001b[36mshop |"), coloured.stdout);
  assert.doesNotMatch(coloured.stdout, /u001b/);
  await coloured.kill("SIGINT");
});

test("a process starts again whatever signal ended it, also while it was still starting", async () => {
  const waits = `import { existsSync } from "node:fs";
    console.log("process", process.pid);
    while (!existsSync("go")) await new Promise((next) => setTimeout(next, 10));`;
  folder.write("stock.ts", `${waits}\n${stock}`);
  const end = async (processes: number, signal: NodeJS.Signals): Promise<void> => {
    const [, pid] = await dev.until(new RegExp(`(?:process (\\d+)[^]*){${processes}}`));
    process.kill(Number(pid), signal);
  };
  await end(1, "SIGKILL");
  await end(2, "SIGKILL");
  folder.write("go", "");
  await dev.until(/(?:killed \(SIGKILL\): it starts again[^]*){2} ready/);
  await end(3, "SIGTERM");
  await dev.until(/ready[^]*stopped: it starts again[^]* ready/);
  assert.equal((await dev.kill("SIGINT")).code, exitCode.ok);
});

test("files are saved while a process starts and while it ends: the newest code runs", async () => {
  const folder = new Folder();
  let saves = 0;
  const save = (): void =>
    folder.write(
      "stock.ts",
      `import { existsSync } from "node:fs";
      console.log("save ${++saves}");
      while (!existsSync("go")) await new Promise((next) => setTimeout(next, 10));
      process.on("exit", () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000));
      ${stock.replace("?? 0;", `* ${saves};`)}`,
    );
  save();
  const [port] = await freePorts(1);
  const dev = folder.start(["dev", "stock.ts", "--http", String(port)]);
  await dev.until(/save 1/);
  save();
  await setTimeout(500);
  folder.write("go", "");
  await dev.until(/ ready/);
  save();
  await dev.until(/save 3[^]* ready/);
  save();
  await dev.until(/save 4[^]* ready|MK_DIRECTORY_LOCKED/);
  assert.deepEqual(await call(`http://localhost:${port}`, "/stock/left", "apples"), { status: 200, body: 400 });
  assert.doesNotMatch((await dev.kill("SIGINT")).stdout, /MK_(?!TURN_SLOW)|starts again/);
});

test("if another program takes a port meanwhile, all nodes get others, and only these are shown", async () => {
  const folder = new Folder();
  folder.write("stock.ts", stock);
  folder.write(
    "bank.ts",
    `import { existsSync } from "node:fs";
    while (!existsSync("go")) await new Promise((next) => setTimeout(next, 10));
    ${bankApp}`,
  );
  const [port] = await freePorts(1);
  const dev = folder.start(["dev", "bank.ts", "stock.ts", "--http", String(port)]);
  await dev.until(/stock \| .* ready/);
  const other = createServer().listen(port, "127.0.0.1");
  after(() => other.close());
  folder.write("go", "");
  const [, address] = await dev.until(/other ports[^]*^curl .* (localhost:\d+)\/stock\/left/m);
  assert.deepEqual(await call(`http://${address}`, "/stock/left", "apples"), { status: 200, body: 100 });
  assert.equal(dev.stdout.match(/In another terminal/g)!.length, 1);
  await dev.kill("SIGINT");
});

test("Ctrl-C ends a process that starts, and so does the end of the command", async () => {
  const folder = new Folder();
  folder.write(
    "stock.ts",
    `console.log("process", process.pid);\nawait new Promise(() => setInterval(() => {}, 1_000));`,
  );
  for (const signal of ["SIGINT", "SIGKILL"] as const) {
    const dev = folder.start(["dev", "stock.ts", "--http", String((await freePorts(1))[0])]);
    const [, pid] = await dev.until(/process (\d+)/);
    await dev.kill(signal);
    await until("the node ends", () => !isAlive(Number(pid)));
  }
});

test("maceken find needs no options, and only the nodes' own pages may search each other", async () => {
  const folder = new Folder();
  const [port] = await freePorts(1);
  const dev = folder.start(["dev", "north=bank.ts", "south=bank.ts", "--http", String(port)]);
  await dev.until(/In another terminal/);
  await call(`http://localhost:${port}`, "/bank/open", "anna");
  const { code, stdout } = await folder.run("find", "anna");
  assert.match(stdout, /^north\n +state +bank\.accounts\["anna"\][^]*^south: nothing found/m);
  assert.equal(code, exitCode.ok);
  assert.equal((await fetch(`http://localhost:${port}/metrics`)).status, 200);
  const [north, south] = readFileSync(join(folder.path, "data/dashboards.txt"), "utf8").match(/http:\S+/g)!;
  const statusFor = async (origin: string) => (await post(`${south}/find`, { word: "anna" }, { origin })).status;
  assert.deepEqual([await statusFor(north), await statusFor(`http://localhost:${port}`)], [200, 401]);
  await dev.kill("SIGINT");
});

test("--listen moves the ports for peers, which avoid those that are taken and those for HTTP", async () => {
  const folder = new Folder();
  folder.write("stock.ts", stock);
  const [port] = await freePorts(1);
  const other = createServer().listen(port, "0.0.0.0");
  after(() => other.close());
  const dev = folder.start(["dev", "bank.ts", "stock.ts", "--http", String(port), "--listen", String(port)]);
  await dev.until(/In another terminal/);
  const ports = [...dev.stdout.matchAll(/127\.0\.0\.1:(\d+)/g)].map(([, each]) => Number(each));
  assert.equal(new Set(ports.filter((each) => each > port! && each < port! + 100)).size, 6, dev.stdout);
  assert.equal((await dev.kill("SIGINT")).code, exitCode.ok);
});
