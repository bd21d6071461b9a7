/** A git repository with this one's scripts and a few tiny test files, in which the real runner has nothing to build. */
import { execFileSync, spawn } from "node:child_process";
import { cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { removeDirectory, repository, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { Started } from "../lib/started.ts";

const tiers = `export const quick = { name: "quick", about: "", budgetSeconds: Number(process.env.BUDGET ?? 1000), files: { a: ["heap/a"] } };
export const tiers = [
  { name: "core", about: "", short: ["heap/"], long: [] },
  { name: "ci", about: "", short: [""], long: [] },
  { name: "long", about: "", short: [], long: [""] },
];
export const shards = { "test/heap/many.long.test.ts": 2 };
`;

/** It notes that it has run. It fails while build/NAME.fails exists, and does not end while build/NAME.hangs does. */
const toyTest = (name: string): string => `import { appendFileSync, existsSync } from "node:fs";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
test("${name}", async () => {
  appendFileSync("build/ran", "${name}" + (process.env.MACEKEN_SHARD ?? "") + " " + process.pid + "\\n");
  while (existsSync("build/${name}.hangs")) await setTimeout(10);
  if (existsSync("build/${name}.fails")) throw new Error("${name} was made to fail");
});
`;

export class ToyClone {
  readonly path = temporaryDirectory("toy-clone");
  readonly #started: Started[] = [];

  constructor(t: TestContext) {
    t.after(async () => {
      await Promise.all(this.#started.map((started) => started.kill("SIGTERM")));
      removeDirectory(this.path);
    });
    cpSync(join(repository, "scripts"), join(this.path, "scripts"), { recursive: true });
    this.write({
      ".gitignore": "build/\nnode_modules/\n",
      "CONTRIBUTING.md": "## Finding your way\n\n| `heap`, `log` | the folder of the same name |\n",
      "build/ran": "",
      "package.json": JSON.stringify({ engines: { node: ">=26.0.0" } }),
      "scripts/set-up.mjs": "",
      "scripts/register.mjs": "",
      "scripts/tiers.mjs": tiers,
      "src/heap/heap.ts": "",
      "src/log/log.ts": "",
      "test/heap/a.test.ts": toyTest("a"),
      "test/heap/many.long.test.ts": toyTest("many"),
      "test/log/b.test.ts": toyTest("b"),
      "test/log/c.long.test.ts": toyTest("c"),
    });
    this.#git("init", "--quiet");
    this.commit();
  }

  write(files: Readonly<Record<string, string>>): void {
    writeFiles(this.path, files);
  }

  remove(file: string): void {
    rmSync(join(this.path, file), { recursive: true });
  }

  read(file: string): string {
    return existsSync(join(this.path, file)) ? readFileSync(join(this.path, file), "utf8") : "";
  }

  commit(): void {
    this.#git("add", "--all");
    this.#git(
      "-c",
      "user.name=test",
      "-c",
      "user.email=test@example.invalid",
      "commit",
      "--quiet",
      "--no-gpg-sign",
      "-m",
      "test",
    );
  }

  start(script: string, args: readonly string[], variables: Readonly<Record<string, string>> = {}): Started {
    return this.startProgram(process.execPath, [`scripts/${script}.mjs`, ...args], variables);
  }

  /** Starts it as in a terminal, without the variables of the run that this test belongs to. */
  startProgram(program: string, args: readonly string[], variables: Readonly<Record<string, string>>): Started {
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(?:NODE_TEST_CONTEXT|CI|MACEKEN_.*)$/.test(name),
    );
    const env = { ...Object.fromEntries(inherited), ...variables };
    const child = spawn(program, args, { cwd: this.path, env });
    this.#started.push(new Started(child));
    return this.#started.at(-1)!;
  }

  /** Runs `npm test`, and also returns the names of the tests that have run. */
  async test(args: string, variables: Readonly<Record<string, string>> = {}) {
    this.write({ "build/ran": "" });
    const ended = await this.start("test", args.match(/\S+/g) ?? [], variables).ended;
    return { ...ended, ran: (this.read("build/ran").match(/^\S+/gm) ?? []).sort() };
  }

  #git(...args: string[]): void {
    execFileSync("git", args, { cwd: this.path });
  }
}
