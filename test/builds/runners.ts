/** Test runners and other runtimes, with the versions that `npm run campaign -- matrix` installs. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { writeFiles } from "../lib/consumer-project.ts";
import { counterText } from "../pack/counter-text.ts";
import { writeRelease } from "./build-project.ts";
import { esbuild } from "./bundlers.ts";
import { stateAfter } from "./shop.ts";

/** The same tests in Jest's and in Vitest's words. */
const testOf = (runner: "vitest" | "@jest/globals"): string => `
  import { mkdtempSync } from "node:fs";
  import { tmpdir } from "node:os";
  import { join } from "node:path";
  import { expect, test, ${runner === "vitest" ? "vi" : "jest as vi"} } from "${runner}";
  import { startNode } from "maceken";
  import { call, check } from "maceken/check";
  import { world } from "maceken/sim";
  import { startSystem } from "maceken/testing";
  import counter from "./counter.js";

  test("the model checker sees every state", async () => {
    const { addLater } = call("n/counter");
    const { end } = await check(world({ nodes: { n: counter }, clients: { a: [addLater(1)], b: [addLater(2)] } }));
    expect(end).toBe("complete");
  }, 60_000);

  test("state outlives the node", async () => {
    const data = mkdtempSync(join(tmpdir(), "maceken-runner-"));
    for (const total of [21, 42]) {
      const node = await startNode({ app: counter, name: "n", data });
      expect(await node.client("counter").addLater(2)).toBe(total);
      await node.stop();
    }
  }, 60_000);

  test("a system has its own time, and a node the real one, also beside faked timers", async () => {
    vi.useFakeTimers();
    const nodes = { n: counter };
    const system = await startSystem<typeof nodes>(world({ nodes }));
    const adding = system.client("n/counter").addLater(2);
    await system.advance("20 ms");
    expect(await adding).toBe(21);
    expect(system.inspect("n/counter")).toBe("Counter { seen: [ 2 ], #total: 2 }");
    await system.stop();
    const data = mkdtempSync(join(tmpdir(), "maceken-runner-"));
    const node = await startNode({ app: counter, name: "n", data });
    expect(await node.client("counter").addLater(2)).toBe(21);
    await node.stop();
    vi.useRealTimers();
  }, 60_000);`;
const counter = `
  import { app, Service, type Messages } from "maceken";
  ${counterText({ isExported: true })}
  export default counter;`;

async function run(folder: string, program: string, args: readonly string[], env: object = {}): Promise<string> {
  const { NODE_TEST_CONTEXT: _, ...own } = process.env;
  const options = { cwd: folder, env: { ...own, NO_COLOR: "1", ...env }, timeout: 180_000 };
  const { stdout, stderr } = await promisify(execFile)(program, args, options);
  return stdout + stderr;
}

export async function vitest(folder: string): Promise<void> {
  writeFiles(folder, {
    "counter.ts": counter,
    "counter.test.ts": testOf("vitest"),
    "vitest.config.ts": `import { maceken } from "maceken/vite"; export default { plugins: [maceken()] };`,
  });
  assert.match(await run(folder, process.execPath, ["node_modules/vitest/vitest.mjs", "run"]), /3 passed/);
}

const swc = { jsc: { target: "es2022", parser: { syntax: "typescript" } } };
const types = { module: "commonjs", target: "es2022", esModuleInterop: true };

/** How Jest makes JavaScript, and whether tests are ES modules. */
export const jestSettings = {
  "ts-jest": { after: ["ts-jest", { diagnostics: false, tsconfig: types }], isModule: false },
  "@swc/jest": { after: ["@swc/jest", { ...swc, module: { type: "commonjs" } }], isModule: false },
  "ES modules": { after: ["@swc/jest", { ...swc, module: { type: "es6" } }], isModule: true },
} as const;

export async function jest(folder: string, setting: keyof typeof jestSettings): Promise<void> {
  const { after, isModule } = jestSettings[setting];
  const config = {
    testMatch: ["**/counter.test.ts"],
    extensionsToTreatAsEsm: isModule ? [".ts"] : [],
    moduleNameMapper: { "^(\\.{1,2}/.*)\\.js$": "$1" },
    transform: { "\\.ts$": ["maceken/jest", { after }] },
  };
  writeFiles(folder, {
    "counter.ts": counter,
    "counter.test.ts": testOf("@jest/globals"),
    "jest.config.json": JSON.stringify(config),
  });
  const env = isModule ? { NODE_OPTIONS: "--experimental-vm-modules" } : {};
  assert.match(await run(folder, process.execPath, ["node_modules/jest/bin/jest.js"], env), /3 passed, 3 total/);
}

/** A bundle goes on where Node has stopped, and Node after it. */
export async function runtime(folder: string, name: "bun" | "deno"): Promise<void> {
  writeRelease(folder, 1);
  const file = await esbuild()(folder, { minify: true, withPlugin: true });
  const program = name === "bun" ? "node_modules/bun/bin/bun.exe" : "node_modules/deno/deno";
  const data = join(folder, "data", name);
  rmSync(data, { recursive: true, force: true });
  const commands = [[process.execPath], [join(folder, program), "run", ...(name === "deno" ? ["-A"] : [])]];
  for (const runs of [0, 1, 2, 3]) {
    const [command, ...options] = commands[runs % 2]!;
    const said = await run(folder, command!, [...options, file, data]).catch(
      (error: { stdout: string }) => error.stdout,
    );
    assert.deepEqual(JSON.parse(said.trim().split("\n").at(-1)!), [stateAfter(runs), stateAfter(runs + 1)]);
  }
}
