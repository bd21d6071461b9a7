/**
 * The examples in the docstrings of public names and on the pages of error codes, each as a module that compiles and runs. What an example leaves out, it gets:
 * - names that it uses and does not declare are imported, from the package or from example-surroundings.ts;
 * - code with `this` stands in a handler of the class `Example`, and the methods of its own classes are called by one;
 * - an app, a world or a property that it makes is the module's default export, so that it can be started;
 * - a value behind an expression, as in `a + b; // 3`, is compared with `says`.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Entry } from "../../scripts/reference/public-names.ts";
import { servicesModule } from "./harness.ts";
import { repository } from "./consumer-project.ts";
import { documents, modules, readDocument } from "./markdown.ts";
import { moduleText } from "./module-text.ts";

export interface Example {
  /** `src/service/app.ts`. */
  readonly file: string;
  readonly text: string;
  /** `src-service-app-3.ts`. */
  readonly module: string;
}

/** The file that they share. */
export const surroundings = "example-surroundings.ts";
const around = moduleText(join(repository, "test/lib", surroundings));

/** The text below each `@example` of the files that declare public names. */
export function docstringExamples(entries: readonly Entry[]): Example[] {
  const names = entries.flatMap((entry) => entry.names);
  const files = new Set(names.map(({ file }) => file.replace("dist/", "src/").replace(".d.ts", ".ts")));
  return [...files].flatMap((file) => examplesIn(file, examplesOf(readFileSync(join(repository, file), "utf8"))));
}

/** The TypeScript blocks of docs/errors. */
export function errorPageExamples(): Example[] {
  const pages = documents().filter((name) => name.startsWith("docs/errors/"));
  return pages.flatMap((page) =>
    examplesIn(
      page,
      Array.from(modules(readDocument(page)).values(), ({ text }) => text),
    ),
  );
}

function examplesIn(file: string, texts: readonly string[]): Example[] {
  return texts.map((text, at) => ({ file, text, module: `${file.replaceAll(/[/.]/g, "-")}-${at}.ts` }));
}

/** Without the stars. */
function examplesOf(source: string): string[] {
  return [...source.matchAll(/\/\*\*(?:(?!\*\/)[^])*\*\//g)].flatMap(([comment]) =>
    comment
      .replace(/\s*\*\/$/, "")
      .replaceAll(/^ *\* ?/gm, "")
      .split("@example")
      .slice(1)
      .map((text) => text.trim()),
  );
}

/** Those that connect to PostgreSQL. */
export function needsDatabase({ text }: Example): boolean {
  return /log: "postgres:|pool\b/.test(text);
}

/** Writes them as modules into a folder. `server` is the address of a node with the app of that name, and `log` the URL of a database. */
export function writeExamples(
  folder: string,
  examples: readonly Example[],
  entries: readonly Entry[],
  server: string,
  log = "",
): void {
  writeFileSync(join(folder, surroundings), around);
  writeFileSync(join(folder, "services.ts"), servicesModule);
  for (const { module, text } of examples) {
    const placed = asModule(text, entries)
      .replaceAll("http://127.0.0.1:8080", `http://${server}`)
      .replaceAll(/"(?:127\.0\.0\.1|0\.0\.0\.0|bank\.internal):\d+"/g, '"127.0.0.1:0"')
      .replaceAll("postgres://db1,db2/app", log);
    writeFileSync(join(folder, module), placed);
  }
}

export function asModule(example: string, entries: readonly Entry[]): string {
  if (/^import /m.test(example)) return example;
  const body = withNodes(withDefault(withValues(example)));
  const [, declared = ""] = /^class (\w+)/m.exec(body) ?? [];
  const whole = /^export default/m.test(body)
    ? body
    : declared !== "" && /^class \w+ extends/m.test(body)
      ? `${body}\n${callerOf(body, declared)}`
      : body.includes("this.")
        ? inHandler(body)
        : body;
  const effects = /^const effects = /m.test(body) ? "effects" : "";
  return `${importsFor(whole, entries)}\n${whole}\nexport { ${effects} };\n`;
}

/** `says(found, said)` for each value behind an expression. */
function withValues(example: string): string {
  const value = String.raw`(?:-?\d+n?|"[^"]*"|true|false|undefined|\{.*\}|\[.*\])`;
  return example
    .replaceAll(new RegExp(`^( *)console\\.log\\((.*)\\); // (${value})(?=$|:)`, "gm"), "$1says($2, $3); //")
    .replaceAll(new RegExp(`^( *)const (\\w+)(.*); // (${value})(?=$|:)`, "gm"), "$1const $2$3; says($2, $4); //")
    .replaceAll(new RegExp(`^( *)(\\w+\\(.*\\)); // (${value})(?=$|:)`, "gm"), "$1says($2, $3); //");
}

function withDefault(example: string): string {
  return example.replace(
    /^(?=(?:app|world|always|sometimes|everyStep|linearizable|eventually|leadsTo|eventuallyAlways)\()/m,
    "export default ",
  );
}

/** A node ends when the example does. */
function withNodes(example: string): string {
  return example.replaceAll(/^await (startNode|startSystem)\(/gm, "await using _ = await $1(");
}

function inHandler(body: string): string {
  return `class Example extends Service<{ sendMail([to, text]: [string, string]): Promise<void>; bookOrder([item, count]: [string, number]): number }> {
  static readonly messages: Messages<Example> = { handler: true, finish: true };
  readonly bank = ref<Bank>("bank/bank");
  readonly waiting = new Map<string, DurableEvent<string>>();
  private onBalance(outcome: Outcome<number>, name: string) { says([outcome, name], [{ ok: true, value: 3 }, "ann"]); }
  private remind(name: string) { says(typeof name, "string"); }
  private async deliver(order: string) { await this.turn.sleep("1 h"); return order; }
  finish() { for (const each of this.waiting.values()) each.resolve("done"); }
  ${body.includes("await ") ? "async " : ""}handler() {
${body}
  }
}
export const example = app({ version: 1 }).keyed("examples/:key", Example as new (key: string) => Example, { wasUnnamed: true });
export const passes = "1 d";`;
}

/** Arguments for the methods of an example's class, by their types. */
const values: Readonly<Record<string, string>> = {
  number: "2",
  string: '"ann"',
  unknown: '"news"',
  Key: 'keyOf("ann")',
  "ArgsOf<typeof nameArgs>": '"ann"',
};

/** A service whose handler calls each method of the class, on a node that has the service which the class takes. */
function callerOf(body: string, name: string): string {
  const methods = [...body.matchAll(/^ {2}(?:async )?(?!constructor|super)(\w+)\((.*?)\)(?:: [\w<>]+)? \{/gm)];
  const calls = methods.map(([, method, parameters]) => {
    const types = [...parameters!.matchAll(/: ([\w<> ]+)/g)].map(([, type]) => type!);
    return `    await this.made.${method}(${types.map((type) => values[type] ?? `missing("${type}")`).join(", ")});`;
  });
  const [, type] = /constructor\(\w+: (\w+)/.exec(body) ?? [];
  const layer = type?.replace(/^./, (letter) => letter.toLowerCase());
  const make = layer === undefined ? `() => new ${name}()` : `({ ${layer} }) => new ${name}(${layer})`;
  const plainApp = /^const effects = /m.test(body) ? `app({ version: 1 }).outside(effects)` : `app({ version: 1 })`;
  return `class Example extends Service {
  static readonly messages: Messages<Example> = { handler: true, finish: true };
  readonly made: ${name};
  constructor(made: ${name}) { super(); this.made = made; }
  finish() {}
  async handler() {
${calls.join("\n")}
  }
}
export const example = ${layer === undefined ? plainApp : `layers.${layer}()`}.service("made", ${make}).service("example", ({ made }) => new Example(made));
export const passes = "1 min";`;
}

/** Of the entries, the first that has a name counts. */
const order = [
  "maceken",
  "maceken/testing",
  "maceken/sim",
  "maceken/check",
  "maceken/services",
  "maceken/postgres",
  "maceken/browser",
  "maceken/react",
  "maceken/better-auth",
];

function importsFor(body: string, entries: readonly Entry[]): string {
  const code = body.replaceAll(/"(?:[^"\\\n]|\\.)*"|\/\/.*$/gm, "");
  const used = new Set(code.match(/(?<!\w\??\.)\b[A-Za-z_]\w*\b/g));
  const own = [...code.matchAll(/\b(?:const|class|function|interface|type) (?:(\w+)|\{([^}]*)\})/g)];
  for (const [, name, names = ""] of own)
    for (const each of name === undefined ? names.split(/\W+/) : [name]) used.delete(each);
  // `startNode({ app, … })`: the program's own.
  const lines = /\{\s+app,/.test(code) ? [`import { bank as app } from "./${surroundings}";`] : [];
  if (lines.length > 0) used.delete("app");
  const take = (from: string, names: readonly (readonly [name: string, isType: boolean])[]): void => {
    const taken = names.filter(([name]) => used.delete(name)).map(([name, isType]) => (isType ? `type ${name}` : name));
    if (taken.length > 0) lines.push(`import { ${taken.join(", ")} } from "${from}";`);
  };
  const surrounding = [...around.matchAll(/^export (const|class|interface|function) (\w+)/gm)];
  take(
    `./${surroundings}`,
    surrounding.map(([, kind, name]) => [name!, kind === "interface"]),
  );
  for (const from of order) {
    const { names = [] } = entries.find(({ name }) => name === from) ?? {};
    take(
      from,
      names.map(({ name, kind }) => [name, kind === "interface" || kind === "type"]),
    );
  }
  return [...lines, "declare const says: (found: unknown, said: unknown) => void;"].join("\n");
}
