/**
 * The command line of everything that `npm run` starts and that takes long: options, --help, a seed that is always printed, and one line of
 * progress that changes on a terminal. Exit codes: 0 as it should be, 1 not so, 2 called wrongly.
 */
import { parseArgs } from "node:util";
import { givenSeed } from "./seed.ts";

export interface CampaignOption {
  /** Tells the type too. An option whose default is a list may be repeated. */
  readonly default: string | number | boolean | readonly string[];
  readonly help: string;
  /** What --help calls the value. Default: N or TEXT. */
  readonly value?: string;
}

export interface Campaign<O extends Record<string, CampaignOption>> {
  /** As it is typed: `npm run campaign -- fuzz`. */
  readonly command: string;
  readonly about: string;
  readonly options: O;
  /** How a failure is repeated, or whatever else to do next. */
  readonly again: string;
  /** What words without an option select. Without it there must be none. */
  readonly words?: string;
}

type Values<O extends Record<string, CampaignOption>> = {
  readonly [K in keyof O]: O[K]["default"] extends number
    ? number
    : O[K]["default"] extends boolean
      ? boolean
      : O[K]["default"] extends string
        ? string
        : readonly string[];
};

const lineMax = 100;

/** The default of a campaign's --seed. Tests must not call it. */
export const randomSeed = (): number => givenSeed ?? Math.floor(Math.random() * 2 ** 31);

/** The options as given, and the words beside them. Ends the process for --help, and for what is not understood. */
export function campaignOptions<const O extends Record<string, CampaignOption>>(
  campaign: Campaign<O>,
): Values<O> & { readonly words: readonly string[] } {
  const { command, options } = campaign;
  const known = Object.fromEntries(
    Object.entries(options).map(([name, { default: given }]) => [
      name,
      { type: typeof given === "boolean" ? "boolean" : "string", multiple: typeof given === "object" } as const,
    ]),
  );
  let values: Record<string, string | boolean | string[] | undefined>;
  let words: string[];
  try {
    ({ values, positionals: words } = parseArgs({
      options: { ...known, help: { type: "boolean" } },
      allowPositionals: campaign.words !== undefined,
    }) as { values: typeof values; positionals: string[] });
  } catch (error) {
    return wrong(command, (error as Error).message);
  }
  if (values["help"] === true) {
    console.log(helpOf(campaign));
    process.exit(0);
  }
  const read = Object.entries(options).map(([name, { default: given }]) => {
    const value = values[name];
    if (value === undefined) return [name, given];
    if (typeof given !== "number") return [name, value];
    const number = Number(value);
    return value !== "" && Number.isSafeInteger(number) && number >= 0
      ? [name, number]
      : wrong(command, `--${name} takes a whole number, not ${JSON.stringify(value)}`);
  });
  return { ...(Object.fromEntries(read as [string, unknown][]) as Values<O>), words };
}

function helpOf({ command, about, options, again, words }: Campaign<Record<string, CampaignOption>>): string {
  const rows = Object.entries(options).map(([name, { default: given, help, value }]) => {
    const usual = name === "seed" && given !== 1 ? "random" : typeof given === "boolean" ? "" : String(given);
    const left = typeof given === "boolean" ? name : `${name} ${value ?? (typeof given === "number" ? "N" : "TEXT")}`;
    return [`--${left}`, `${help}${usual === "" ? "" : ` (default: ${usual})`}`];
  });
  if (words !== undefined) rows.unshift(["WORD…", words]);
  rows.push(["--help", "this text"]);
  const width = Math.max(...rows.map(([left]) => left!.length)) + 2;
  return [
    `${beforeOptions(command)} ${words === undefined ? "" : "[WORD…] "}[OPTIONS]`,
    filled(about),
    rows.map(([left, right]) => filled(`  ${left!.padEnd(width)}${right}`, width + 2)).join("\n"),
    filled(again),
  ].join("\n\n");
}

/** npm passes on only what follows `--`, which a command with a name already has. */
const beforeOptions = (command: string): string => (command.includes(" -- ") ? command : `${command} --`);

/** Lines that fit into a terminal. One that begins with a space stands alone. */
function filled(text: string, indent = 0): string {
  const lines: string[] = [];
  for (const line of text.replace(/(?<!\n)\n(?![ \n])/g, " ").split("\n")) {
    let rest = line;
    while (rest.length > lineMax) {
      const end = rest.lastIndexOf(" ", lineMax);
      if (end <= indent) break;
      lines.push(rest.slice(0, end));
      rest = " ".repeat(indent) + rest.slice(end + 1);
    }
    lines.push(rest);
  }
  return lines.join("\n");
}

/** For values that only the program itself can judge. */
export function wrong(command: string, message: string): never {
  console.error(`${message}\nSee ${beforeOptions(command)} --help`);
  return process.exit(2);
}

/** A terminal gets one line that changes, a file a line every few seconds. */
export class ProgressLine {
  readonly #live = process.stdout.isTTY;
  #shownAt = 0;

  show(text: string): void {
    const now = performance.now();
    if (now - this.#shownAt < (this.#live ? 100 : 10_000)) return;
    this.#shownAt = now;
    process.stdout.write(this.#live ? `\r\x1b[K${text}` : `${text}\n`);
  }

  end(): void {
    if (this.#live) process.stdout.write("\r\x1b[K");
  }
}

/** Violations that differ only in numbers are one kind, of which one is shown. */
export function grouped(violations: readonly string[], most = 20): string[] {
  const kinds = new Map<string, [string, number]>();
  for (const violation of violations) {
    const kind = violation.slice(0, 300).replace(/\d+/g, "#");
    const known = kinds.get(kind);
    kinds.set(kind, [known?.[0] ?? violation, (known?.[1] ?? 0) + 1]);
  }
  return [...kinds.values()]
    .slice(0, most)
    .map(([example, count]) => `  ! ${example}${count > 1 ? ` (and ${count - 1} like it)` : ""}`);
}
