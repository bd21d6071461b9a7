/**
 * The pages of docs/reference/, written from what they are about: the definitions of the commands, a node's page of metrics, the table of error codes,
 * and the docstrings of public names. Returns texts; main.ts puts them on the disk, and a test compares.
 */
import { errorCodes, type ErrorCode } from "#maceken/base/error-codes.js";
import { MaceKenError } from "#maceken/base/error.js";
import type { CommandSpec } from "#maceken/cli/command/command.js";
import { loadCommands } from "#maceken/cli/commands.js";
import { exitCode, exitCodeOf } from "#maceken/cli/command/exit-codes.js";
import { optionHelp, optionUsage, usageOf } from "#maceken/cli/command/help.js";
import { withLogOption } from "#maceken/cli/command/log-option.js";
import { refusalStatusOf, statusOf } from "#maceken/node/http/http-errors.js";
import { metricsPage, partsPage, standbyPage } from "./metrics-page.ts";
import { publicEntries, type Entry, type PublicName } from "./public-names.ts";

/** Texts by the names of their files. */
export async function referencePages(): Promise<Map<string, string>> {
  const specs = (await loadCommands()).map((command) => withLogOption(command));
  return new Map([
    ["api.md", apiPage(publicEntries())],
    ["commands.md", commandsPage(specs)],
    ["errors.md", errorsPage()],
    ["metrics.md", metricsReference(`${metricsPage()}${standbyPage()}${partsPage()}`)],
  ]);
}

function page(title: string, ...parts: readonly string[]): string {
  const note = "<!-- Written by `npm run reference`. -->";
  return `${[note, `# ${title}`, ...parts.filter((part) => part !== "")].join("\n\n")}\n`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return rows.length === 0 ? "" : [line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n");
}

/** A text that Markdown is to show as it is, also in the cell of a table. Code in it stays code. */
const plain = (text: string): string =>
  text
    .split(/(`[^`]*`)/)
    .map((part) => part.replaceAll(part.startsWith("`") ? "|" : /[|<*]/g, "\\$&"))
    .join("");
const code = (text: string): string => `\`${text.replaceAll("|", "\\|")}\``;
const sentence = (text: string): string => `${text[0]!.toUpperCase()}${text.slice(1)}.`;

/** Breaks a command that is too long for the site's column, before options and quoted arguments. */
function inLines(command: string): string {
  if (command.length <= 78) return command;
  const lines: string[] = [];
  for (const piece of command.split(/ (?=--|')/)) {
    const last = lines.at(-1);
    if (last !== undefined && `  ${last} ${piece} \\`.length <= 78) lines[lines.length - 1] = `${last} ${piece}`;
    else lines.push(piece);
  }
  return lines.join(" \\\n  ");
}

type Row = readonly [name: string, help: string];

function parametersOf(spec: CommandSpec): Row[] {
  const options = Object.entries(spec.options);
  return [
    ...spec.arguments.map(({ name, help }): Row => [code(name), plain(help)]),
    ...options.map(([name, option]): Row => [code(optionUsage(name, option)), plain(optionHelp(option))]),
  ];
}

/** The help of the arguments and options that at least three commands describe alike, by their names. */
function commonParameters(specs: readonly CommandSpec[]): Map<string, string> {
  const rows = specs.flatMap(parametersOf);
  const countOf = ([name, help]: Row): number => rows.filter((row) => row[0] === name && row[1] === help).length;
  // If a name has several such texts, the most frequent comes last, and wins.
  return new Map(rows.filter((row) => countOf(row) >= 3).sort((a, b) => countOf(a) - countOf(b)));
}

function commandSection(spec: CommandSpec, common: ReadonlyMap<string, string>): string[] {
  const isCommon = ([name, help]: Row): boolean => common.get(name) === help;
  const rows = parametersOf(spec);
  const commonOptions = rows.filter((row) => isCommon(row) && row[0].startsWith("`--")).map(([name]) => name);
  const own = rows.filter((row) => !isCommon(row));
  return [
    `## maceken ${spec.name}`,
    sentence(plain(spec.summary)),
    plain(spec.description ?? ""),
    `Usage: \`maceken ${usageOf(spec, "[options]")}\``,
    table(["parameter", ""], own),
    commonOptions.length > 0 ? `[Common options](#common-parameters): ${commonOptions.join(", ")}.` : "",
    `Example:\n\n\`\`\`\n${inLines(spec.example)}\n\`\`\``,
  ];
}

function commandsPage(specs: readonly CommandSpec[]): string {
  const common = commonParameters(specs);
  return page(
    "Commands",
    "`maceken COMMAND --help` shows the same in a terminal. `maceken --version` prints the version. The [exit codes](#exit-codes) are the same for all commands.",
    specs.map(({ name }) => `[\`${name}\`](#maceken-${name})`).join(", "),
    "## Common parameters",
    table(["parameter", "unless a command says otherwise"], [...common].reverse()),
    ...specs.flatMap((spec) => commandSection(spec, common)),
    "## Exit codes",
    table(
      ["code", "meaning", "start again?"],
      [
        ...Object.entries(exitCodes).map(([name, said]) => [String(exitCode[name as keyof typeof exitCode]), ...said]),
        ["128 + N", "ended by signal N", "yes"],
      ],
    ),
  );
}

/** What each says, and whether a supervisor should start the node again. */
const exitCodes: Readonly<Record<keyof typeof exitCode, readonly [meaning: string, restart: string]>> = {
  ok: ["stopped cleanly", ""],
  failure: ["an error without a code of its own", ""],
  usage: ["the command line is wrong; nothing was done, except with the other IDs of `calls` or `dead`", "no"],
  directoryLocked: ["another process uses the data", "when that process has ended"],
  logDamaged: ["the data are damaged", "no: look at them first"],
  diskFailed: ["the disk failed", "when it is repaired"],
  appFailed: ["the app does not load, or does not fit the data", "no"],
  addressInUse: ["the address is in use", "later"],
  uncaught: ["the program threw outside a turn", "yes"],
  turnTooLong: [
    "a turn took longer than `--max-turn-ms`",
    "yes, and fix the handler that the last line on stderr names",
  ],
  violated: ["`check` found a violated property", ""],
  incomplete: [
    "the result is incomplete: `check` or `simulate` left something open, or a command did not reach every node or part",
    "",
  ],
  rowsRefused: ["`import` has read its whole file, but some rows were refused", ""],
  bug: ["a bug in MaceKen", "yes, and report it"],
};

function errorsPage(): string {
  const rows = (Object.keys(errorCodes) as ErrorCode[]).sort().map((each) => {
    const error = new MaceKenError(each, "");
    const exit = exitCodeOf(error);
    return [
      `[${each}](../errors/${each}.md)`,
      [
        ...(error.retriable ? ["retriable"] : []),
        ...(error.certainlyDidNotRun ? [] : ["may have run"]),
        ...(exit === exitCode.failure ? [] : [`exit ${exit}`]),
        ...(statusOf(error) === 500 ? [] : [`HTTP ${statusOf(error)}`]),
        ...(refusalStatusOf(error) === statusOf(error) ? [] : [`HTTP ${refusalStatusOf(error)} for a request's body`]),
      ].join(", "),
    ];
  });
  return page(
    "Error codes",
    "Every error of MaceKen has a code that never changes. Its page, which `maceken explain CODE` prints, says what happened, what to do, and common mistakes.",
    [
      "- **retriable**: the same call may succeed later.",
      "- **may have run**: a call that fails with this code may have changed something, or may still run later. A call that fails with another code has changed nothing, unless its handler had already passed an `await`. The error's `certainlyDidNotRun` says which is true of a particular call.",
      "- **exit**: the [exit code](commands.md#exit-codes) of a command that ends with this error, if it is not 1.",
      "- **HTTP**: the status of the answer to a request that ends with this error, if it is not 500.",
    ].join("\n"),
    table(["code", "properties"], rows),
  );
}

/** From a page in Prometheus' text format. */
function metricsReference(text: string): string {
  const helps = new Map(Array.from(text.matchAll(/^# HELP (\S+) (.*)$/gm), ([, name, help]) => [name!, help!]));
  const rows = Array.from(text.matchAll(/^# TYPE (\S+) (\S+)$/gm), ([, name, type]) => {
    const [sample = ""] = new RegExp(`^${name!}(?:_bucket)?(?:\\{.*\\})?(?= )`, "m").exec(text) ?? [];
    return [code(sample), type!, plain(helps.get(name!)!)];
  });
  return page(
    "Metrics",
    "A node shows these figures at `/metrics`, in Prometheus' text format. [Monitoring](../guide/running.md#monitoring) has alerts and a dashboard to copy, and says how an app adds figures of its own.",
    "A counter counts from the start of the process. A histogram has three series: `_bucket`, `_sum` and `_count`, in seconds. In a node with parts, each series has the label `part`.",
    table(["for example", "type", ""], [...new Map(rows.map((row) => [row[0], row])).values()]),
    "The 90th percentile of the time of a turn, by handler:\n\n```\nhistogram_quantile(0.9,\n  sum by (le, handler) (rate(maceken_turn_seconds_bucket[5m])))\n```",
  );
}

/** Entries that pass on what others declare come after them. */
const order = [
  "",
  "/testing",
  "/sim",
  "/check",
  "/services",
  "/browser",
  "/react",
  "/better-auth",
  "/postgres",
  "/register",
  "/runtime",
  "/esbuild",
  "/vite",
  "/jest",
];
const placeOf = ({ name }: Entry): number =>
  (order.indexOf(name.slice("maceken".length)) + order.length + 1) % (order.length + 1);

/** What one looks up without an editor: `this.turn`, and options. */
const hasListedMembers = ({ name, members }: PublicName): boolean =>
  members.length > 0 && (name === "Turn" || name.endsWith("Options"));

function membersOf({ name, members }: PublicName): string[] {
  const rows = members.map((member) => [code(member.name), plain(member.text.replaceAll(/\s*\n\s*/g, " "))]);
  return [
    `### ${name === "Turn" ? "`this.turn`" : code(name)}`,
    table([name === "Turn" ? "member" : "option", ""], rows),
  ];
}

function apiPage(entries: readonly Entry[]): string {
  const seen = new Set<string>();
  const inOrder = [...entries].sort((a, b) => placeOf(a) - placeOf(b));
  const isNew = ({ file, name }: PublicName): boolean =>
    !seen.has(`${file} ${name}`) && seen.add(`${file} ${name}`) !== undefined;
  const parts = inOrder.flatMap((entry) => {
    const names = entry.names.filter(isNew);
    const supporting = names.filter(({ group }) => group !== undefined).map(({ name }) => code(name));
    const others = entry.names.length - names.length;
    return [
      `## ${entry.name}`,
      entry.text,
      table(
        ["name", "kind", ""],
        names
          .filter(({ group }) => group === undefined)
          .map(({ name, kind, text }) => [code(name), kind, firstSentence(text)]),
      ),
      supporting.length > 0 ? `Supporting types: ${supporting.join(", ")}.` : "",
      others > 0 ? `It also exports ${others} names from above.` : "",
      ...names.filter(hasListedMembers).flatMap(membersOf),
    ];
  });
  return page(
    "Public names",
    "Everything that programs can import, with [what `this.turn` offers](#thisturn) and all options. Your editor shows the docstring of each, with an example. In the repository, `npm run site` builds pages with all of this.",
    ...parts,
  );
}

function firstSentence(text: string): string {
  const [first = text] = /^.*?[.:](?=\s+[A-Z`]|$)/s.exec(text) ?? [];
  return first.replaceAll("|", "\\|").replaceAll("\n", " ").replace(/:$/, ".");
}
