/**
 * Goal: whatever `maceken` command a page gives to copy is one that the program understands, and those that look at a node's data run. Method: commands
 * in code blocks are parsed as the program would; where a page leaves something out (`…`), only the options that are there count. Then those that
 * look are run on the data of a small bank, whatever directory they name. test/cli/ has the others.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { App } from "maceken";
import { parseCommand } from "#maceken/cli/command/parse.js";
import { commands } from "#maceken/cli/commands.js";
import { Folder } from "../lib/harness.ts";
import { repository } from "../lib/consumer-project.ts";
import { codeBlocks, documents, readDocument } from "../lib/markdown.ts";
import { started } from "../lib/started-node.ts";

/** The arguments of each command in the code blocks of a page. */
function commandsIn(markdown: string): string[][] {
  return codeBlocks(markdown)
    .filter(({ language }) => ["", "sh", "ini", "yaml"].includes(language))
    .flatMap(({ text }) => commandsOf(text));
}

/** The arguments of each command: in a shell, in a unit of systemd, and as `args` of a container. */
function commandsOf(text: string): string[][] {
  return text
    .replace(/ \\\n +/g, " ")
    .replace(/,\n +/g, ", ")
    .split("\n")
    .flatMap((line) => {
      const [, typed] = /^(?:\$ )?(?:\w+=\S+ )*(?:ExecStart=)?(?:npx |\S*\/)?maceken ([a-z].*)$/.exec(line) ?? [];
      const [, listed] = /^ +args: \[(run, .*)\]$/.exec(line) ?? [];
      const words = typed?.replace(/ # .*$/, "").match(/(?:'[^']*'|"[^"]*"|[^\s'"])+/g) ?? listed?.split(", ") ?? [];
      // A variable of a unit stands for options, or nothing.
      const said = words.filter((word) => !/^\$[A-Z_]+$/.test(word));
      return said.length === 0 ? [] : [said.map((word) => word.replace(/^(['"])(.*)\1$/, "$2"))];
    });
}

/** What the program would say against a command; undefined when it would run. */
async function problemOf([name = "", ...words]: string[]): Promise<string | undefined> {
  try {
    const { command } = await commands[name]!();
    const isWhole = !words.includes("…");
    const options = Object.entries(command.options).map(([option, spec]) => [
      option,
      isWhole ? spec : { ...spec, required: false },
    ]);
    const given = command.arguments.map((argument) => (isWhole ? argument : { ...argument, optional: true }));
    parseCommand(
      { ...command, arguments: given, options: Object.fromEntries(options) },
      words.filter((word) => word !== "…"),
    );
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

test("commands to copy are understood", async () => {
  const found = documents().flatMap((page) => commandsIn(readDocument(page)).map((words) => ({ page, words })));
  for (const name of readdirSync(join(repository, "docs/deploy"))) {
    const page = `docs/deploy/${name}`;
    found.push(...commandsOf(readDocument(page)).map((words) => ({ page, words })));
  }
  assert.ok(found.length > 40, String(found.length));
  assert.ok(found.some(({ words }) => words.includes("auction=auction:7101")));
  const wrong: string[] = [];
  for (const { page, words } of found) {
    const problem = await problemOf(words);
    if (problem !== undefined) wrong.push(`${page}: maceken ${words.join(" ")}: ${problem}`);
  }
  assert.deepEqual(wrong, []);
});

test("one that is not would be found", async () => {
  const [first, second, third] = commandsIn(
    "```\n$ maceken run a.ts --name a --data d --prot 1 # x\nnpx maceken dead list DIR\nmaceken run …\n```\n",
  );
  assert.match((await problemOf(first!)) ?? "", /no option --prot/);
  assert.match((await problemOf(second!)) ?? "", /not "list"/);
  assert.equal(await problemOf(third!), undefined);
});

/** A bank with what the pages ask for. Other tests in this process load classes called Bank and Orders. */
const shownApp = `import { app, Service, type Messages } from "maceken";
class ShownBank extends Service {
  static readonly messages: Messages<ShownBank> = { open: true };
  readonly accounts = new Map<string, { balance: number }>();
  #opened = 0;
  open(name: string) { this.accounts.set(name, { balance: 10 * ++this.#opened }); }
}
class ShownOrders extends Service {
  readonly orders = new Map<string, number>();
  total() { return this.orders.size; }
}
class ShownKey extends Service {}
export default app({ version: 1 }).service("bank", () => new ShownBank()).service("orders", () => new ShownOrders())
  .keyed("orgs/:org", ShownKey).keyed("orgs/:org/tickets/:id", ShownKey).keyed("line-items/:id", ShownKey);
`;

test("those that look at data find them", async () => {
  const folder = new Folder();
  folder.write("orders.ts", shownApp);
  const { default: app } = (await import(pathToFileURL(join(folder.path, "orders.ts")).href)) as { default: App<any> };
  const { node } = await started(app, { name: "bank", data: join(folder.path, "data") });
  for (const name of ["a", "alice"]) await node.client("bank").open(name);
  await node.stop();
  const looks = documents()
    // learn-commands.long.test.ts types those of the tutorial.
    .filter((page) => !page.startsWith("docs/learn/"))
    // So does restore-a-system.long.test.ts for its page.
    .filter((page) => page !== "docs/guide/data.md")
    .flatMap((page) => commandsIn(readDocument(page)))
    .filter(([name, what]) => ["inspect", "log", "query"].includes(name!) || what === "ls")
    .map((words) => words.map((word) => (/^(?:DIR|(?:\.|data)\/[\w/-]+)$/.test(word) ? "data" : word)))
    // A letter or a keyed service of the page's own.
    .filter((words) => !/(?:^|\/)\d+$/.test(words.at(-1)!) && !words.at(-1)!.includes("services.get("));
  const different = new Map(looks.map((words) => [words.join(" "), words]));
  assert.ok(different.size >= 8, [...different.keys()].join("\n"));
  for (const [line, words] of different) {
    const { code, stderr } = await folder.run(...words);
    assert.equal(code, 0, `maceken ${line}: ${stderr}`);
  }
});
