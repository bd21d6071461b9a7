/** The examples in examples/frameworks, each as a server that counts visits, is killed, and goes on counting. */
import assert from "node:assert/strict";
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../lib/free-ports.ts";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { load, register } from "./bundlers.ts";

const examples = join(repository, "examples/frameworks");
const patienceMs = 120_000;

export interface Server {
  readonly name: string;
  /** Returns the command that starts it. */
  build(folder: string): Promise<readonly string[]>;
}

function fromSources(name: string, file: string): Server {
  return { name, build: async () => [...register, file] };
}

type Compile = (source: string) => string;

function nest(builder: string, compilerOf: (folder: string) => Promise<Compile>): Server {
  return {
    name: `NestJS, built with ${builder}`,
    async build(folder) {
      const compile = await compilerOf(folder);
      for (const name of ["nest", "visits"])
        writeFiles(folder, { [`dist/${name}.js`]: compile(readFileSync(join(folder, `${name}.ts`), "utf8")) });
      writeFiles(folder, { "dist/package.json": '{ "type": "commonjs" }' });
      return [...register, "dist/nest.js"];
    },
  };
}

export const servers: readonly Server[] = [
  fromSources("Express", "express.ts"),
  fromSources("Fastify", "fastify.ts"),
  fromSources("Hono", "hono.ts"),
  nest("tsc", async (folder) => {
    const { default: ts } = await load(folder, "typescript");
    const compilerOptions = {
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.CommonJS,
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      esModuleInterop: true,
    };
    return (source) => ts.transpileModule(source, { compilerOptions }).outputText;
  }),
  nest("SWC", async (folder) => {
    const { transformSync } = await load(folder, "@swc/core");
    // As its command-line tool does by default.
    const jsc = {
      target: "es2021",
      parser: { syntax: "typescript", decorators: true },
      transform: { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false },
      keepClassNames: true,
    };
    return (source) => transformSync(source, { jsc, module: { type: "commonjs" } }).code;
  }),
];

/**
 * Two visits in each of three runs, one to a route of the program and one to the node that it has mounted; the server is
 * built anew before the last one.
 */
export async function countThroughKills(folder: string, { build }: Server): Promise<void> {
  rmSync(join(folder, "data"), { recursive: true, force: true });
  for (const name of ["express", "fastify", "hono", "nest", "visits"])
    cpSync(join(examples, `${name}.ts`), join(folder, `${name}.ts`));
  let command = await build(folder);
  for (const restarts of [0, 1, 2]) {
    if (restarts === 2) command = await build(folder);
    const [port] = await freePorts(1);
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const child = spawn(process.execPath, command, {
      cwd: folder,
      env: { ...env, PORT: String(port) },
      stdio: ["ignore", "ignore", "inherit"],
    });
    try {
      const url = `http://127.0.0.1:${port}`;
      assert.equal(await get(child, `${url}/visits/home`), String(2 * restarts + 1));
      const headers = { "content-type": "application/json" };
      const mounted = await fetch(`${url}/api/visits/count`, { method: "POST", body: '["home"]', headers });
      assert.equal(await mounted.text(), String(2 * restarts + 2));
    } finally {
      const ended = new Promise((resolve) => child.once("exit", resolve));
      if (child.exitCode === null && child.kill("SIGKILL")) await ended;
    }
  }
}

/** The program checks itself. */
export async function logins(folder: string): Promise<void> {
  rmSync(join(folder, "data"), { recursive: true, force: true });
  cpSync(join(repository, "test/builds/logins.mjs"), join(folder, "logins.mjs"));
  execFileSync(process.execPath, [...register, "logins.mjs"], {
    cwd: folder,
    timeout: patienceMs,
    stdio: ["ignore", "ignore", "inherit"],
  });
}

/** Tries until the server listens. */
async function get(child: ChildProcess, url: string): Promise<string> {
  const until = performance.now() + patienceMs;
  for (;;) {
    const response = await fetch(url).catch(() => undefined);
    if (response !== undefined) return response.text();
    if (child.exitCode !== null || performance.now() > until) throw new Error(`${url} does not answer`);
    await delay(100);
  }
}
