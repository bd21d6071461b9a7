/** The examples in examples/frameworks, each as a server that counts visits, is killed, and goes on counting. */
import assert from "node:assert/strict";
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../lib/free-ports.ts";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { load, register } from "./bundlers.ts";

const examples = join(repository, "examples/frameworks");
const patienceMs = 120_000;

export interface Server {
  readonly name: string;
  readonly group: "servers" | "next";
  /** Returns the command that starts it. `release` counts its builds. */
  build(folder: string, release: number): Promise<readonly string[]>;
}

function fromSources(name: string, file: string): Server {
  return { name, group: "servers", build: async () => [...register, file] };
}

type Compile = (source: string) => string;

function nest(builder: string, compilerOf: (folder: string) => Promise<Compile>): Server {
  return {
    name: `NestJS, built with ${builder}`,
    group: "servers",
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
  {
    name: "Next.js",
    group: "next",
    async build(folder, release) {
      cpSync(join(examples, "next"), folder, { recursive: true });
      // A new private field in front gets the name that the minifier gave to the first one before.
      const source = readFileSync(join(examples, "visits.ts"), "utf8");
      const newer = source
        .replace("readonly #pages", "#most = 1000;\n  readonly #pages")
        .replace("+ 1;", "+ (this.#most > 0 ? 1 : 2);");
      writeFileSync(join(folder, "visits.ts"), release === 1 ? source : newer);
      writeFiles(folder, {
        "app/layout.tsx": "export default ({ children }: any) => <html><body>{children}</body></html>;",
      });
      const next = join(folder, "node_modules/next/dist/bin/next");
      const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1" };
      execFileSync(process.execPath, [next, "build"], { cwd: folder, env, stdio: ["ignore", "ignore", "inherit"] });
      return [...register, next, "start", "--hostname", "127.0.0.1"];
    },
  },
];

/**
 * Two visits in each of three runs, one to a route of the program and one to the node that it has mounted; the server is
 * built anew before the last one.
 */
export async function countThroughKills(folder: string, { build, group }: Server): Promise<void> {
  rmSync(join(folder, "data"), { recursive: true, force: true });
  for (const name of group === "next" ? [] : ["express", "fastify", "hono", "nest", "visits"])
    cpSync(join(examples, `${name}.ts`), join(folder, `${name}.ts`));
  let command = await build(folder, 1);
  for (const restarts of [0, 1, 2]) {
    if (restarts === 2) command = await build(folder, 2);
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
