/** A project in which somebody follows guide/teams.md, with the packed package. Only the ports differ from the page. */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "../lib/browser.ts";
import { installedProject, packInto, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { codeBlocks, modules, readDocument } from "../lib/markdown.ts";
import { until } from "../lib/until.ts";
import { closeTerminals, commandLines, has, openTerminal, runCommand, type Terminal } from "./terminals.ts";

export const page = readDocument("docs/guide/teams.md");
const portsOfPage = ["2525", "7101", "8080", "9090", "9091"];
const blocks = codeBlocks(page);
const commandBlocks = blocks.filter(({ language }) => language === "").map(({ text }) => commandLines(text));

/** The page's commands, in its order. */
export const commands: readonly string[] = commandBlocks.flat();

export function commandWith(text: string): string {
  const command = commands.find((line) => line.includes(text));
  assert.ok(command !== undefined, `the page has no command with ${text}`);
  return command;
}

export class TeamsProject {
  readonly #terminals = new Set<Terminal>();
  readonly #folder: string;
  readonly #ports: readonly number[];

  private constructor(folder: string, ports: readonly number[]) {
    this.#folder = folder;
    this.#ports = ports;
  }

  /** Types the page's first two commands, but links the packages that npm would download, and saves the page's files. */
  static async create(root: string): Promise<TeamsProject> {
    const tarball = packInto(root);
    installedProject(root, tarball, ["zod", "typescript", "@types/node"]);
    symlinkSync("../typescript/bin/tsc", join(root, "node_modules/.bin/tsc"));
    writeFiles(root, { "package.json": JSON.stringify({ dependencies: { maceken: `file:${tarball.file}` } }) });
    const create = commands[0]!.replace(/^npx --yes file:\S+/, "node_modules/.bin/maceken");
    const install = commands[1]!.replace("npm install zod", "mv ../node_modules .");
    const { output, hasFailed } = await runCommand(root, `${create} && ${install}`);
    assert.ok(!hasFailed, output);
    const project = new TeamsProject(join(root, "teams"), await freePorts(portsOfPage.length));
    for (const name of modules(page).keys()) project.save(name);
    return project;
  }

  /** Saves a file of the page, with one text replaced. */
  save(name: string, before = "", after = ""): void {
    const { text } = modules(page).get(name)!;
    assert.ok(text.includes(before), before);
    writeFiles(this.#folder, { [name]: this.#withPorts(text.replace(before, after)) });
  }

  /** Types a command, and requires the output that the page shows. */
  async type(line: string): Promise<void> {
    const [typed, expected = ""] = line.split(" # ") as [string, string?];
    const command = this.#withPorts(typed).replaceAll("npx ", "node_modules/.bin/");
    if (/maceken (?:run|dev) /.test(typed)) return this.#open(command, expected || "ready");
    if (typed.includes("createServer")) return this.#open(command, "");
    let output = "";
    const isAsShown = async (): Promise<boolean> => {
      const result = await runCommand(this.#folder, command);
      output = result.output;
      return has(output, expected) && result.hasFailed === expected.startsWith("violated");
    };
    // A command that only reads may be repeated, because a reader is slower than this test.
    if (/ ls | status |\/show/.test(typed)) await until(line, isAsShown, () => output);
    else assert.ok(await isAsShown(), `${line}\n${output}`);
  }

  async deployStricterBilling(): Promise<void> {
    const diff = blocks.find(({ language }) => language === "diff")!;
    const [, name, before, after] = /^@@ (.+)\n-(.+)\n\+(.+)\n$/.exec(diff.text)!;
    this.save(name!, before, after);
    await this.type(commandWith("run billing.ts"));
  }

  async rollBillingBack(): Promise<void> {
    this.save("billing.ts");
    await this.type(commandWith("run billing.ts"));
  }

  /** Opens the timeline at the page's address, and enters billing's dashboard. Returns the text that is then shown. */
  async openTimeline(browser: Browser): Promise<string> {
    const [timeline, billing] = [...this.#withPorts(page).matchAll(/`(http:\/\/localhost\S+)`/g)].map(
      ([, url]) => url!,
    );
    let seen = "";
    const shows = (pattern: RegExp): Promise<void> => {
      const isShown = async (): Promise<boolean> => {
        seen = await browser.evaluate("document.body.innerText");
        return pattern.test(seen);
      };
      return until(String(pattern), isShown, () => seen);
    };
    await browser.visit(timeline!);
    await shows(/What billing did is not shown/);
    await browser.evaluate(`{
      const { form } = document.querySelector("[name=address]");
      form.address.value = "${billing}";
      form.token.value = "${/MACEKEN_SUPPORT_TOKEN=(\S+)/.exec(page)![1]}";
      form.requestSubmit();
    }`);
    await shows(/cents = 700/);
    return seen;
  }

  async close(): Promise<void> {
    await closeTerminals(this.#terminals, "SIGINT");
  }

  async #open(command: string, expected: string): Promise<void> {
    const terminal = openTerminal(this.#folder, command);
    this.#terminals.add(terminal);
    const isReady = (): boolean => {
      assert.equal(terminal.process.exitCode, null, terminal.said);
      return has(terminal.said, expected);
    };
    await until(command, isReady, () => terminal.said);
  }

  #withPorts(text: string): string {
    return text.replace(/\b\d{4}\b/g, (number) => String(this.#ports[portsOfPage.indexOf(number)] ?? number));
  }
}
