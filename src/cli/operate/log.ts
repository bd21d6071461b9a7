/**
 * `maceken log`: prints the turns in a node's log in words, or its groups of records as they are on disk. Changes
 * nothing.
 */
import { MaceKenError } from "../../base/error.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { groupsOf, verifyLog, type GroupReport } from "../../log/reading/verify.ts";
import type { Change } from "../../observe/state/patch-words.ts";
import { Phrase } from "../../observe/words/phrase.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";
import type { TurnInWords } from "../../observe/log/turn-words.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { loadApp } from "../command/load-app.ts";
import { print } from "../command/output.ts";
import { suggestion } from "../command/parse.ts";
import { demandDirectory } from "../../observe/log/read-directory.ts";
import type { TurnsRead } from "../../observe/log/read-turns.ts";

export const command: CommandSpec = {
  name: "log",
  summary: "show what each turn in the log changed",
  description: [
    "`maceken run --history-quota` says how far it reaches back. The arguments of a message are in the log of the node that sent it.",
    "Some turns are the node's own: `meet auction`, `pin the key of auction`, `start`, `stopped cleanly`,",
    "and `attempt of bank.add`: after a process has died, the next one notes what it is about to run, in case it dies of that.",
    "--groups shows the records on disk instead, including replaced groups, copies and torn writes.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: {
    service: { type: "string", value: "NAME", help: "show only what concerns this service" },
    from: { type: "number", value: "TURN", help: "start with this turn" },
    last: { type: "number", value: "N", help: "show only the last N turns" },
    app: {
      type: "string",
      value: "FILE",
      help: "the app's module, which defines its classes; without it, only their names are known",
    },
    groups: { type: "boolean", help: "show one line for each group of records on disk" },
    json: { type: "boolean", help: "print one line of JSON for each turn or group" },
  },
  example: "maceken log ./bank-data --service bank --last 20",
  run,
};

/** A log may be long, so lines are printed while it is read, this many at a time. */
const linesAtOnce = 500;

async function run(input: CommandInput): Promise<number> {
  const disk = new NodeDisk();
  const { directory, manifest } = demandDirectory(disk, input.arguments["DIR"]!);
  const json = input.flags["json"] === true;
  const { from, last } = input.numbers;
  if (input.flags["groups"] === true) {
    await printAll(groupLines(groupsOf(disk, directory, manifest.salt), json));
    return exitCode.ok;
  }
  if (input.values["app"] !== undefined) await loadApp(input.values["app"]);
  const { turnsInWords } = await import("../../observe/log/read-turns.ts");
  const { changeLine } = await import("../../observe/state/patch-words.ts");
  const { lastTurn, problem } = verifyLog(disk, directory, manifest.salt, manifest.born);
  if (problem !== null) throw problem;
  const first = last === undefined ? (from ?? 1) : Math.max(from ?? 1, lastTurn - last + 1);
  const read = turnsInWords(disk, directory, manifest, first);
  const service = input.values["service"];
  const shown = { turns: 0 };
  await printAll(turnLines(read, { first, json, service, shown, changeLine }));
  if (shown.turns === 0) {
    if (service !== undefined && !read.services().includes(service))
      throw noSuchService(manifest.name, service, read.services());
    if (!json) await print(`${nothingText(Math.max(first, read.snapshotTurn + 1), lastTurn, service)}\n`);
  }
  return exitCode.ok;
}

async function printAll(lines: Iterable<string>): Promise<void> {
  let page: string[] = [];
  for (const line of lines) {
    page.push(line);
    if (page.length < linesAtOnce) continue;
    await print(`${page.join("\n")}\n`);
    page = [];
  }
  if (page.length > 0) await print(`${page.join("\n")}\n`);
}

function noSuchService(node: string, service: string, services: readonly string[]): MaceKenError {
  return new MaceKenError(
    "MK_SERVICE_UNKNOWN",
    `${node} has no service ${JSON.stringify(service)}${suggestion(service, services, "")}`,
    { remedy: `Its services are: ${services.join(", ") || "none"}.` },
  );
}

function nothingText(first: number, last: number, service: string | undefined): string {
  if (first > last) return `no such turns: the last turn in the log is ${last}`;
  return service === undefined
    ? `turns ${first} to ${last} changed nothing`
    : `nothing in turns ${first} to ${last} concerns ${service}`;
}

interface LineOptions {
  readonly first: number;
  readonly json: boolean;
  readonly service: string | undefined;
  readonly changeLine: (change: Change, width: number) => string;
  /** `turnLines` counts the turns here that it has printed. */
  readonly shown: { turns: number };
}

function* turnLines({ kernel, snapshotTurn, turns }: TurnsRead, options: LineOptions): Iterable<string> {
  if (!options.json && snapshotTurn >= Math.max(1, options.first))
    yield `turns up to ${snapshotTurn} were replaced by a snapshot`;
  for (const whole of turns) {
    const turn = options.service === undefined ? whole : partFor(whole, options.service);
    if (turn === undefined) continue;
    options.shown.turns++;
    if (options.json)
      yield JSON.stringify({
        node: kernel.options.name,
        ...turn,
        at: new Date(turn.atMs).toISOString(),
        changes: turn.changes,
      });
    else yield* turnText(turn, options.changeLine);
  }
}

function* turnText(
  { turn, atMs, input, changes, kept, sent, patchBytes }: TurnInWords,
  changeLine: LineOptions["changeLine"],
): Iterable<string> {
  const head = `${turn}  ${new Date(atMs).toISOString().replace("T", " ")}  ${input}`;
  yield `${head}${" ".repeat(Math.max(2, 78 - head.length))}${readableBytes(patchBytes)}`;
  for (const change of changes) yield `    ${changeLine(change, textWidth)}`;
  for (const { text } of kept) yield `    ${new Phrase([text]).within(textWidth)}`;
  for (const { to, text } of sent) yield `    ${new Phrase([`-> ${to}: ${text}`]).within(textWidth)}`;
}

/** Longer lines are cut. --json prints everything, and `inspect` shows the current state. */
const textWidth = 114;

/** The part of a turn that concerns one service; undefined if nothing does. */
function partFor(turn: TurnInWords, service: string): TurnInWords | undefined {
  const changes = turn.changes.filter(
    ({ path }) => path === service || path.startsWith(`${service}.`) || path.startsWith(`${service}[`),
  );
  const kept = turn.kept.filter((each) => each.service === service);
  const about = turn.input.includes(` ${service}.`);
  return changes.length + kept.length > 0 || about ? { ...turn, changes, kept } : undefined;
}

function* groupLines(groups: Iterable<GroupReport>, json: boolean): Iterable<string> {
  if (!json)
    yield `${"FILE".padEnd(14)}  ${cell("OFFSET", 9)}  ${cell("GROUP", 9)}  ${cell("TURNS", 19)}  ${cell("BYTES", 9)}  ${cell("DURABLE", 9)}  STATE`;
  for (const group of groups) {
    const { file, offset, group: number, baseTurn, lastTurn, payloadBytes, durableGroup, mark } = group;
    const state = stateOf(group);
    if (json)
      yield JSON.stringify({
        file,
        offset,
        group: number,
        firstTurn: mark ? null : baseTurn + 1,
        lastTurn,
        bytes: payloadBytes,
        durableGroup,
        state,
      });
    else {
      const turns = mark ? "" : baseTurn + 1 >= lastTurn ? String(lastTurn) : `${baseTurn + 1}-${lastTurn}`;
      yield `${file.padEnd(14)}  ${cell(offset, 9)}  ${cell(number, 9)}  ${cell(turns, 19)}  ${cell(payloadBytes, 9)}  ${cell(durableGroup, 9)}  ${state}`;
    }
  }
}

function stateOf({ mark, current, whole }: GroupReport): string {
  if (mark) return "mark";
  return !whole ? "torn" : current ? "ok" : "replaced";
}

function cell(value: string | number, width: number): string {
  return String(value).padStart(width);
}
