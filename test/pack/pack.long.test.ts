/**
 * Goal: what `npm pack` makes is all a stranger needs, and no more. Method: look at the tarball; unpack it into an empty
 * folder; run a node from a program of its own there. npm installs it in test/docs/readme-commands.long.test.ts, and
 * test/docs/learn-commands.long.test.ts runs and kills nodes with its command.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, symlinkSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import {
  installedProject,
  packInto,
  removeDirectory,
  repository,
  writeFiles,
  type Tarball,
} from "../lib/consumer-project.ts";
import { codeBlocks, links, modules } from "../lib/markdown.ts";
import { post } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const startMs = 90_000;

const project = scratchDirectory("pack");
const packageDirectory = join(project, "node_modules/maceken");
let tarball: Tarball;

before(() => {
  tarball = packInto(project);
  installedProject(project, tarball);
  for (const name of ["hall.ts", "cards.ts"])
    cpSync(join(packageDirectory, "examples/tutorial/2-a-second-node", name), join(project, name));
});
after(() => Promise.all([...running].map(kill)));

describe("the tarball", () => {
  test("holds what is needed and nothing else", (t) => {
    t.diagnostic(
      `${tarball.paths.length} files, ${Math.round(tarball.packedBytes / 1024)} KiB packed, ${Math.round(tarball.unpackedBytes / 1024)} KiB unpacked`,
    );
    const strange = tarball.paths.filter(
      (path) =>
        !/^(?:package\.json|LICENSE|bin\/(?:maceken|not-built)\.js|(?:README|CHANGELOG|SECURITY)\.md|create-maceken\/(?:(?:create|project)\.js|(?:template|page)\/[\w.-]+|with\/[\w./[\]-]+)|dist\/bundle\/(?:[\w-]+\.c?js|start-script\.json|dashboard\.html)|dist\/compiler-version|dist\/.+\.d\.ts|docs\/(?:(?:guide|errors|learn|recipes|reference)\/(?:\w+\/)?)?[\w-]+\.md|docs\/(?:turn\.svg|timeline\.webp)|docs\/deploy\/[\w@.]+|docs\/patches\/[\w.-]+\.patch|docs\/monitoring\/(?:alerts\.yml|grafana\.json)|examples\/(?:helpdesk\/public|tutorial\/4-time\/plan)\/\w+\.(?:html|css|js)|examples\/[\w/-]+(?:\.test)?\.(?:ts|md))$/.test(
          path,
        ),
    );
    assert.deepEqual(strange, []);
    assert.deepEqual(
      tarball.paths.filter(
        (path) => /\.test\./.test(path) && !/^(?:examples\/tutorial|create-maceken\/(?:template|with))\//.test(path),
      ),
      [],
    );
    for (const path of [
      "LICENSE",
      "README.md",
      "CHANGELOG.md",
      "SECURITY.md",
      "dist/bundle/index.js",
      "dist/index.d.ts",
      "dist/bundle/maceken.js",
    ])
      assert.ok(tarball.paths.includes(path), path);
    assert.ok(tarball.packedBytes < 3300 * 1024);
  });

  test("leads where its package.json says", () => {
    const manifest = JSON.parse(readFileSync(join(packageDirectory, "package.json"), "utf8")) as {
      type: string;
      license: string;
      engines: { node: string };
      bin: Record<string, string>;
      files: string[];
      exports: Record<string, string | Record<string, string>>;
      scripts: Record<string, string>;
      dependencies: Record<string, string>;
    };
    assert.equal(manifest.type, "module");
    assert.equal(manifest.license, "Apache-2.0");
    const parser = readFileSync(join(repository, "node_modules/oxc-parser/package.json"), "utf8");
    assert.deepEqual(manifest.engines, { node: ">=26.0.0" });
    const { engines } = JSON.parse(parser) as { engines: { node: string } };
    assert.ok(Number(/>=(\d+)/.exec(engines.node)![1]) <= 26, "its compiler runs wherever it does");
    assert.match(
      manifest.scripts["prepack"] ?? "",
      /set-up\.mjs --from-scratch/,
      "npm pack installs and builds by itself",
    );
    for (const [name, target] of Object.entries(manifest.exports)) {
      if (typeof target === "string") {
        assert.ok(existsSync(join(packageDirectory, target)), name);
        continue;
      }
      assert.equal(Object.keys(target)[0], "types", `${name}: types come first`);
      assert.equal(Object.keys(target).at(-1), "default", `${name}: default comes last`);
      for (const file of Object.values(target).flatMap((each) =>
        typeof each === "string" ? [each] : Object.values<string>(each),
      ))
        assert.ok(existsSync(join(packageDirectory, file)), file);
    }
    for (const file of Object.values(manifest.bin)) assert.ok(existsSync(join(packageDirectory, file)), file);
    const command = join(packageDirectory, manifest.bin["maceken"]!);
    assert.ok(readFileSync(command, "utf8").startsWith("#!/usr/bin/env node\n"));
    assert.notEqual(statSync(command).mode & 0o111, 0, "executable");
    for (const [name, range] of Object.entries(manifest.dependencies)) assert.match(range, /^\^\d/, name);
  });

  test("has documents whose links lead to files that it holds", () => {
    const held = new Set(tarball.paths);
    const broken = (path: string, text: string): string[] =>
      links(text)
        .filter(
          (target) => !/^[a-z]+:|^#/.test(target) && !held.has(posix.join(posix.dirname(path), target.split("#")[0]!)),
        )
        .map((target) => `${path}: ${target}`);
    const documents = tarball.paths.filter((path) => path.endsWith(".md"));
    assert.ok(documents.includes("README.md") && documents.includes("docs/guarantees.md"));
    assert.deepEqual(
      documents.flatMap((path) => broken(path, readFileSync(join(packageDirectory, path), "utf8"))),
      [],
      "the package lacks these files: say in words what a reader finds in the repository",
    );
    assert.deepEqual(broken("docs/a.md", "[a](../README.md) [b](nowhere.md#x) [c](https://example.org/) [d](#here)"), [
      "docs/a.md: nowhere.md#x",
    ]);
  });

  test("imports nothing that it does not hold", () => {
    const held = new Set(tarball.paths);
    const missing: string[] = [];
    for (const path of tarball.paths.filter((each) => /\.[jt]s$/.test(each))) {
      const text = readFileSync(join(packageDirectory, path), "utf8");
      for (const [, specifier = ""] of text.matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
        const target = posix.join(posix.dirname(path), specifier);
        // Declarations keep the names of the sources.
        const found = path.endsWith(".d.ts") ? target.replace(/\.(?:ts|js)$/, ".d.ts") : target;
        // A new project gets these beside those of its framework.
        const shared = found.replace(/^(create-maceken\/with)\/\w+/, "$1/shared");
        if (!held.has(found) && !held.has(shared)) missing.push(`${path}: ${specifier}`);
      }
    }
    assert.deepEqual(missing, []);
  });
});

/** As `npm install --save-dev @types/node` would. */
function linkTypesOfNode(folder: string): void {
  mkdirSync(join(folder, "node_modules/@types"), { recursive: true });
  symlinkSync(join(repository, "node_modules/@types/node"), join(folder, "node_modules/@types/node"), "dir");
}

interface Ready {
  readonly pid: number;
  readonly http: { readonly host: string; readonly port: number };
  readonly admin: { readonly host: string; readonly port: number } | null;
}

interface Started extends Ready {
  readonly child: ChildProcess;
  readonly ended: Promise<void>;
}

const running = new Set<Started>();

/** `npx maceken run …`, ready. */
async function run(file: string, ...options: string[]): Promise<Started> {
  const child = spawn("npx", ["--no", "maceken", "run", file, "--json", ...options], {
    cwd: project,
    stdio: ["ignore", "pipe", "pipe"],
    detached: true, // so that npx and its node can be killed together
  });
  let said = "";
  let errors = "";
  child.stderr.on("data", (bytes: Buffer) => (errors += String(bytes)));
  const ended = new Promise<void>((resolve) => child.once("close", () => resolve()));
  const ready = new Promise<Ready>((resolve, reject) => {
    child.stdout.on("data", (bytes: Buffer) => {
      said += String(bytes);
      if (said.includes("\n")) resolve(JSON.parse(said.slice(0, said.indexOf("\n"))) as Ready);
    });
    void ended.then(() => reject(new Error(`${file} did not start: ${said}${errors}`)));
  });
  const late = delay(startMs, undefined, { ref: false }).then(() =>
    Promise.reject(new Error(`${file} was not ready in time: ${said}${errors}`)),
  );
  const started = await Promise.race([ready, late]).then(
    (line) => ({ ...line, child, ended }),
    (error: unknown) => {
      if (child.exitCode === null) process.kill(-child.pid!, "SIGKILL");
      throw error;
    },
  );
  running.add(started);
  return started;
}

/** SIGKILL to the node's own process, not to npx, and waits until both are gone. */
async function kill(started: Started): Promise<void> {
  running.delete(started);
  try {
    process.kill(started.pid, "SIGKILL");
  } catch {
    // Gone already.
  }
  await started.ended;
}

describe("the tutorial's services, installed", () => {
  test("show an operator what they do: questions, the dashboard, metrics and traces", async () => {
    symlinkSync(join(repository, "node_modules/@opentelemetry"), join(project, "node_modules/@opentelemetry"), "dir");
    writeFiles(project, {
      "tracing.mjs": `import { trace } from "@opentelemetry/api";
        import { TracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace";
        import { appendFileSync } from "node:fs";
        const exporter = {
          export: (spans, done) => (appendFileSync("data/spans.txt", spans.map(({ name }) => name + "\\n").join("")), done({ code: 0 })),
          shutdown: async () => {},
        };
        trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));`,
    });
    const options = ["--name", "shown", "--data", "data/shown", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"];
    process.env["NODE_OPTIONS"] = "--import ./tracing.mjs";
    const cards = await run("cards.ts", ...options).finally(() => delete process.env["NODE_OPTIONS"]);
    await post(`http://127.0.0.1:${cards.http.port}/cards/load`, '["anna", 100]');
    const admin = `http://127.0.0.1:${cards.admin!.port}`;
    assert.match(await (await fetch(admin)).text(), /^<!doctype html>[^]*MaceKen/i);
    const metrics = await (await fetch(`${admin}/metrics`)).text();
    assert.match(metrics, /^maceken_turn_seconds_count\{handler="cards\.load"\} 1$/m);
    const question = ["maceken", "query", "data/shown", "cards.credit.size", "--json"];
    assert.equal(execFileSync("npx", ["--no", ...question], { cwd: project, encoding: "utf8" }), "1\n");
    // A second after its start, a node has loaded what an upgrade of the package takes away.
    await delay(1_000);
    const bundle = join(project, "node_modules/maceken/dist/bundle");
    const late = readdirSync(bundle).filter((name) => /^(?:dashboard-|hand-over-|new-process-)/.test(name));
    for (const name of late) renameSync(join(bundle, name), join(bundle, `${name}.old`));
    const ask = (): Promise<Response> => post(`${admin}/ask`, '{"command":"overview"}');
    assert.equal(((await (await ask()).json()) as { readonly name: string }).name, "shown");
    const next = await run("cards.ts", ...options, "--take-over");
    await cards.ended;
    assert.equal(cards.child.exitCode, 0, "it hands the node over without them");
    assert.equal((await ask()).status, 503, "a node that has never had them goes on");
    for (const name of late) renameSync(join(bundle, `${name}.old`), join(bundle, name));
    assert.equal((await ask()).status, 200);
    await kill(next);
    assert.match(readFileSync(join(project, "data/spans.txt"), "utf8"), /^cards\.load$/m);
  });

  test("run in one node of a program of one's own, also as part of its web server", () => {
    writeFiles(project, {
      "main.ts": [
        'import { createServer } from "node:http";',
        'import { startNode } from "maceken";',
        'import { Cards } from "./cards.ts";',
        'import hall from "./hall.ts";',
        'const cinema = hall.service("cards", () => new Cards());',
        'await using node = await startNode({ app: cinema, name: "cards", data: "data/cinema" });',
        'const cards = node.client("cards");',
        'await cards.load("anna", 20);',
        'const show = node.client("shows")("friday");',
        'await show.announce("Metropolis");',
        'await show.book([`seat ${process.pid}`], "anna");',
        'console.log(await cards.load("anna", 0));',
        'const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(["anna", 0]) };',
        'console.log(await (await node.fetch(new Request("http://cinema/cards/load", init))).text());',
        "const server = createServer(node.middleware).listen(0, '127.0.0.1');",
        'await new Promise((listening) => server.once("listening", listening));',
        "console.log(await (await fetch(`http://127.0.0.1:${server.address().port}/cards/load`, init)).text());",
        "server.close();",
      ].join("\n"),
    });
    for (const expected of ["8\n8\n8\n", "16\n16\n16\n"]) {
      const { status, stdout, stderr } = spawnSync(process.execPath, ["--import", "maceken/register", "main.ts"], {
        cwd: project,
        encoding: "utf8",
        timeout: startMs,
      });
      assert.equal(status, 0, stderr);
      assert.equal(stdout, expected);
    }
  });

  for (const compiler of ["typescript", "typescript-javascript"]) {
    test(`and a new project's type-check with its tsconfig.json, and mistakes are found: ${compiler}`, () => {
      const guide = readFileSync(join(packageDirectory, "docs/guide/http.md"), "utf8");
      const template = join(repository, "create-maceken/template");
      const blocks = [
        ...[...modules(guide)].map(([name, { text }]) => [name, text] as const),
        ...readdirSync(template).map((name) => [name, readFileSync(join(template, name), "utf8")] as const),
      ];
      assert.ok(blocks.length > 5);
      const folder = join(project, "data/checked");
      writeFiles(folder, {
        ...Object.fromEntries(blocks),
      });
      linkTypesOfNode(folder);
      writeFiles(folder, {
        "wrong.ts":
          'import { Service, type Messages } from "maceken";\nexport class A extends Service { static readonly messages: Messages<A> = { a: true }; a() {} b() {} }\nexport enum E { e }\n',
      });
      const { stdout } = spawnSync(process.execPath, [join(repository, "node_modules", compiler, "bin/tsc")], {
        cwd: folder,
        encoding: "utf8",
      });
      const found = stdout.split("\n").filter((line) => /^\S/.test(line));
      assert.equal(found.length, 2, stdout);
      assert.match(found[0]!, /^wrong\.ts\(2,\d+\): error TS2741: Property 'b' is missing/);
      assert.match(found[1]!, /^wrong\.ts\(3,\d+\): error TS1294/);
      removeDirectory(folder);
    });
  }

  test("and the guide's world is checked: by the command, which finds what the guide says, and in a test of ten lines", () => {
    const guide = readFileSync(join(packageDirectory, "docs/guide/checking.md"), "utf8");
    const folder = join(project, "data/world");
    const blocks = modules(guide);
    writeFiles(folder, Object.fromEntries([...blocks].map(([name, { text }]) => [name, text])));
    const command = (): { status: number | null; stdout: string; stderr: string } =>
      spawnSync("npx", ["--no", "maceken", "check", "hall-world.ts"], {
        cwd: folder,
        encoding: "utf8",
        timeout: startMs,
      });
    // A test runner within this one is to be none of its kind.
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const inTest = (): number | null =>
      spawnSync(process.execPath, ["--import", "maceken/register", "--test", "hall.test.ts"], {
        cwd: folder,
        encoding: "utf8",
        timeout: startMs,
        env,
      }).status;
    const shown = codeBlocks(guide).find(({ text }) => text.startsWith("$ npx maceken check"))!.text;
    const found = command();
    assert.equal(found.status, 10, found.stderr);
    // The page leaves out a column and some lines.
    let at = 0;
    for (const line of shown.trimEnd().split("\n").slice(1)) {
      at = found.stdout.indexOf(line, at);
      assert.ok(at >= 0, `${line}\n${found.stdout}`);
    }
    assert.equal(inTest(), 1);
    writeFiles(folder, {
      "hall.ts": blocks.get("hall.ts")!.text.replace(/( +await .*\n)( +this\.free--.*\n)/, "$2$1"),
    });
    const { status, stdout } = command();
    assert.equal(status, 0, stdout);
    assert.match(stdout, /^holds: every reachable state was visited$/m);
    assert.equal(inTest(), 0);
    removeDirectory(folder);
  });

  test("are not started by a Node that cannot run them, and the command says which one can", () => {
    const command = join(packageDirectory, "dist/bundle/maceken.js");
    const pretends = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.11.0" })';
    const older = ["--import", pretends, command, "run", "hall.ts"];
    const { status, stderr } = spawnSync(process.execPath, older, { cwd: project, encoding: "utf8", timeout: startMs });
    assert.equal(status, 1);
    assert.match(stderr, /^maceken needs Node\.js 26 or later\. This is v24\.11\.0/);
  });

  test("are refused when they were not compiled", () => {
    writeFiles(project, {
      "plain.mjs": [
        'import { app, Service, startNode } from "maceken";',
        "class Plain extends Service {}",
        `await startNode({ app: app({ version: 1 }).service("plain", () => new Plain()), name: "plain", data: "data/plain" });`,
      ].join("\n"),
    });
    const { status, stderr } = spawnSync(process.execPath, ["plain.mjs"], {
      cwd: project,
      encoding: "utf8",
      timeout: startMs,
    });
    assert.notEqual(status, 0);
    assert.match(stderr, /MK_NOT_COMPILED/);
    assert.match(stderr, /--import maceken\/register/, "the remedy is told");
    const { status: compiled, stderr: errors } = spawnSync(
      process.execPath,
      ["--import", "maceken/register", "plain.mjs"],
      { cwd: project, encoding: "utf8", timeout: startMs, killSignal: "SIGKILL" },
    );
    assert.equal(compiled, 0, errors);
  });

  test("leave the folder clean", () => {
    const left = readdirSync(project).filter(
      (name) =>
        ![".npmrc", "package.json", "package-lock.json", "node_modules", "data"].includes(name) &&
        !/\.(?:ts|mjs|tgz)$/.test(name),
    );
    assert.deepEqual(left, []);
    assert.ok(existsSync(dirname(packageDirectory)));
  });
});
