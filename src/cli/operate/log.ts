/**
 * `maceken log`: prints the turns in a node's log in words, or its groups of records as they are on disk. Changes
 * nothing.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { groupsOf, verifyLog, type GroupReport } from "../../log/reading/verify.ts";
import { formatName, isPathName } from "../../base/service-key.ts";
import { hintForUnknown } from "../../base/removed-names.ts";
import { withKeyPaths } from "../../observe/format/json-names.ts";
import { formatNames, formatPaths } from "../../observe/format/format-names.ts";
import { serviceTextsIn, storedNamesOf } from "../../observe/format/typed-keys.ts";
import { Phrase } from "../../observe/format/phrase.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { type NodeLogs, onlyForOnePart, throwInPart } from "../command/each-part.ts";
import { withDirectory, withNode } from "../command/log-option.ts";
import { loadApp } from "../command/load-app.ts";
import { print } from "../command/output.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";
import { narrowedTo, narrowedToPath } from "../../observe/log/narrowed-turn.ts";
import { type TurnsRead, streamTurns } from "../../observe/log/read-turns.ts";
import { readBesideNode } from "../command/beside-node.ts";
import { FreezingDisk } from "../../log/disk/freezing-disk-node.ts";
import { Kinds } from "../../service/kinds.ts";
import { pathMatcher, pathRemedy, trySelectKeys } from "../../observe/state/typed-paths.ts";
import { printEach } from "./long-output.ts";
import { changeLine } from "../../observe/state/describe-patch.ts";

export const command: CommandSpec = {
  name: "log",
  summary: "show what each turn in the log changed",
  description: [
    "The arguments of a message are in the log of the node that sent it.",
    "A try that fails and is repeated changes nothing, so only a key's history has it.",
    "Some turns are the node's own: `meet auction`, `pin the key of auction` (the TLS key of that peer), `start`,",
    "`stopped cleanly` and `attempt of bank.add`. An attempt is written after a process has died: the next process records the",
    "message that it is about to run, in case that message kills it too.",
    "--groups shows the writes on disk instead, including replaced writes, copies, and writes that a crash cut off (`torn`).",
    "The turns of a node with parts are shown in the order of their times; 3/17 is turn 17 of part 3.",
    "",
    "`maceken run --history-quota` sets how far back the log reaches. The quota must also have room for a snapshot of the state.",
    "Old turns are kept across backups, restarts and deployments, until their space is needed or the disk is full. For a small",
    "state, the default keeps the last 16 to 48 MiB of turns; with --log at most 32 MiB, because each start fetches them.",
    "`maceken backup` does not copy older turns, but `restore --keep-old` does.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: {
    service: {
      type: "string",
      value: "NAME",
      help: "show only this service, key or kind, such as orgs/acme/tickets, or one field, such as orders/17.status",
    },
    from: { type: "number", value: "TURN", help: "start with this turn" },
    last: { type: "number", value: "N", help: "show only the last N turns of the node; --service selects among these" },
    app: {
      type: "string",
      value: "FILE",
      help: "the app's module, which defines its classes; without it, only their names are known",
    },
    groups: { type: "boolean", help: "show one line for each group of turns that was written together" },
    json: { type: "boolean", help: "print one line of JSON for each turn or group" },
  },
  example: "maceken log ./bank-data --service bank --last 20",
  run: (input) => withNode(input, (node) => run(input, node), { skipsSorted: true }),
};

/** A frozen log keeps two segments in memory, so further parts are frozen only when they have lost a race. */
const maxFrozenParts = 8;

interface OpenLog {
  readonly index: number | undefined;
  readonly name: string;
  readonly read: TurnsRead;
  /** The first turn that was asked for. */
  readonly first: number;
  readonly lastTurn: number;
  readonly disk: FreezingDisk;
  readonly directory: string;
}

/** `isOfKind` is given in the second pass for a path such as `tickets` or `orgs/acme/tickets`, which only the log reveals as a kind. */
async function run(input: CommandInput, node: NodeLogs, isOfKind?: NameTest): Promise<void> {
  const { parts, log, whole } = node;
  const { service, app } = input.values;
  const json = input.flags["json"] === true;
  const isGroups = input.flags["groups"] === true;
  if (whole !== undefined) {
    if (isGroups) throw onlyForOnePart(whole, "--groups");
    if (input.numbers["from"] !== undefined) throw onlyForOnePart(whole, "--from");
  } else {
    const { directory, manifest } = requireDirectory(new NodeDisk(), parts[0]!.place);
    if (isGroups) return printEach(groupLines(groupsOf(new NodeDisk(), directory, manifest.salt), json), asLine);
  }
  if (app !== undefined) await loadApp(app);
  // Only the app knows whether a service is named, and so in part 0, or keyed.
  const names = [...storedNamesOf(service ?? ""), ...servicesOfField(service ?? "").map(({ name }) => name)];
  const partsOfService = names.map((name) => partOfName(name, parts.length));
  const wanted =
    service === undefined || isOfKind !== undefined
      ? parts
      : parts.filter((_, i) => i === 0 || partsOfService.includes(i));
  const logs: OpenLog[] = [];
  /** The copies of all logs have to exist at once, so each is opened within the previous one. */
  const openNext = (): Promise<NameTest | void> => {
    const part = wanted[logs.length];
    if (part === undefined) return printLogs(logs, whole?.name, input, isOfKind);
    const { index, place } = part;
    const disk = new FreezingDisk();
    const open = async (directory: string): Promise<NameTest | void> => {
      const opened = await openLog(disk, directory, index, input).catch(throwInPart(index));
      const wasOpened = isOfKind !== undefined && [undefined, 0, ...partsOfService].includes(index);
      const { snapshotTurn } = opened.read;
      if (!json && !wasOpened && snapshotTurn >= Math.max(1, opened.first))
        await print(`${prefixOfPart(index)}turns up to ${snapshotTurn} were replaced by a snapshot\n`);
      logs.push(opened);
      return openNext();
    };
    return withDirectory(place, log, open, { skipsSorted: true }).finally(() => disk.thaw());
  };
  const ofKind = await openNext();
  if (ofKind !== undefined) await run(input, node, ofKind);
}

/** `wholeName` is the name of a node in parts, and undefined for a single log. Returns the test for a second pass, if one is needed. */
async function printLogs(
  logs: readonly OpenLog[],
  wholeName: string | undefined,
  input: CommandInput,
  isOfKind?: NameTest,
): Promise<NameTest | void> {
  const { service } = input.values;
  const { last } = input.numbers;
  const json = input.flags["json"] === true;
  const { name, read, first, lastTurn } = logs[0]!;
  const format = (text: string): string =>
    formatPaths(text, (name) => logs.some(({ read }) => read.names.hasService(name)));
  const printMerged = (ofLogs: readonly OpenLog[], narrowing: (read: TurnsRead) => Narrow): Promise<boolean> => {
    const turns = byTime(ofLogs.map((log) => shownTurns(log, narrowing(log.read))));
    // Each log has been cut to its own last turns already.
    const shown = last === undefined || logs.length === 1 ? turns : [...turns].slice(-last);
    return printTurns(shown, wholeName ?? name, json, format);
  };
  if (await printMerged(logs, (read) => toService(read, isOfKind ?? service))) return;
  // Only the whole log shows that no service has this name, so a field needs a second pass.
  if (service !== undefined && mayBeField(logs, service)) {
    const again = await Promise.all(logs.map(({ disk, directory, index }) => openLog(disk, directory, index, input)));
    const paths = servicesOfField(service, read.names.kinds).map(({ path }) => path);
    const toField: Narrow = (turn) => paths.map((path) => narrowedToPath(turn, path)).find(Boolean);
    if (await printMerged(again, () => toField)) return;
  }
  const kinds = read.names.kinds ?? new Kinds();
  const selection = service === undefined ? undefined : trySelectKeys(kinds, service);
  const isKind = selection !== undefined && selection.name === undefined;
  if (isKind && isOfKind === undefined) return pathMatcher(kinds, service!);
  if (service !== undefined && !isKind && !logs.some(({ read }) => mayHaveService(read, service))) {
    const ofKinds = kinds.all.size === 0 ? "" : ` ${pathRemedy(kinds, service)}`;
    if (wholeName === undefined) throw noSuchService(name, service, read.names.services, ofKinds);
    throw new MaceKenError("MK_SERVICE_UNKNOWN", `${wholeName} has no service ${JSON.stringify(service)}`, {
      remedy: `\`maceken inspect DIR\` lists its services.${ofKinds}`,
    });
  }
  if (json) return;
  if (wholeName === undefined)
    await print(`${nothingText(Math.max(first, read.snapshotTurn + 1), lastTurn, service)}\n`);
  else await print(`no such turns${service === undefined ? "" : ` concern ${service}`}\n`);
}

/** The turns end with the one that is the last now, because a busy node adds turns faster than they can be printed. */
async function openLog(
  disk: FreezingDisk,
  path: string,
  index: number | undefined,
  { numbers: { from = 1, last } }: CommandInput,
): Promise<OpenLog> {
  const { directory, manifest } = requireDirectory(disk, path);
  const warnOfGap = (firstMissed: number, lastMissed: number): void => {
    const part = prefixOfPart(index);
    process.stderr.write(`${part}turns ${firstMissed} to ${lastMissed} are left out: the node has just removed them\n`);
  };
  const open = (): OpenLog => {
    // No sorted file is read, so none needs to keep its space.
    disk.unpin();
    const { lastTurn, problem } = verifyLog(disk, directory, manifest.salt, manifest.born);
    if (problem !== null) throw problem;
    const first = last === undefined ? from : Math.max(from, lastTurn - last + 1);
    const read = streamTurns(disk, directory, manifest, { first, last: lastTurn }, warnOfGap);
    const { name } = manifest;
    return { index, name, disk, directory, read, first, lastTurn: Math.max(lastTurn, read.snapshotTurn) };
  };
  // A long listing can go on behind turns that the node has removed, but of the last few turns nothing would be left.
  const freezesAtOnce = last !== undefined && (index ?? 0) < maxFrozenParts;
  return readBesideNode(directory, open, { disk, staysFrozen: true, freezesAtOnce });
}

const prefixOfPart = (index: number | undefined): string => (index === undefined ? "" : `part ${index}: `);
const asLine = (text: string): string => `${visibleLine(text)}\n`;

/** The stored name of the service that the operator has typed; undefined if the turns so far have not had it. */
function storedNameIn({ names }: TurnsRead, typed: string): string | undefined {
  return storedNamesOf(typed, names.kinds).find((name) => names.hasService(name));
}

/**
 * Also true if the service may be a sleeping key: one that was on disk during all turns of the log appears in none of
 * them.
 */
function mayHaveService({ names }: TurnsRead, typed: string): boolean {
  if (storedNamesOf(typed, names.kinds).some((name) => names.hasService(name) || names.maySleep(name))) return true;
  // A field of a key may not have changed in these turns.
  return servicesOfField(typed, names.kinds).some(({ name }) => isPathName(name) && names.hasService(name));
}

/** The stored names of the services of which this path may be a field, each with the path as the log has it. */
function servicesOfField(path: string, kinds?: Kinds): { readonly name: string; readonly path: string }[] {
  return serviceTextsIn(path)
    .filter((text) => text !== path)
    .flatMap((text) => storedNamesOf(text, kinds).map((name) => ({ name, path: name + path.slice(text.length) })));
}

function mayBeField(logs: readonly OpenLog[], typed: string): boolean {
  return servicesOfField(typed).length > 0 && logs.every(({ read }) => storedNameIn(read, typed) === undefined);
}

const maxListed = 50;

function noSuchService(node: string, service: string, stored: readonly string[], ofKinds: string): MaceKenError {
  const services = stored.map(formatName);
  return new MaceKenError(
    "MK_SERVICE_UNKNOWN",
    `${node} has no service ${JSON.stringify(service)}${hintForUnknown("maceken log", service, services)}`,
    {
      remedy:
        services.length > maxListed
          ? `\`maceken keys DIR\` lists its keys.${ofKinds}`
          : `Its services are: ${services.join(", ") || "none"}.${ofKinds}`,
    },
  );
}

function nothingText(first: number, last: number, service: string | undefined): string {
  if (first > last) return `no such turns: the last turn in the log is ${last}`;
  return service === undefined
    ? `turns ${first} to ${last} changed nothing`
    : `nothing in turns ${first} to ${last} concerns ${service}`;
}

type ShownTurn = TurnDescription & { readonly part?: number };
type NameTest = (storedName: string) => boolean;
type Format = (text: string) => string;
/** Returns the share of a turn that is shown, or undefined to leave the turn out. */
type Narrow = (turn: TurnDescription) => TurnDescription | undefined;

function toService(read: TurnsRead, service: string | NameTest | undefined): Narrow {
  if (typeof service !== "string") return (turn) => (service === undefined ? turn : narrowedTo(turn, service));
  let name: string | undefined;
  return (turn) => {
    name ??= storedNameIn(read, service);
    return narrowedTo(turn, (each) => each === (name ?? service));
  };
}

function* shownTurns({ read, index: part }: OpenLog, narrow: Narrow): Generator<ShownTurn> {
  for (const whole of read.turns) {
    const turn = narrow(whole);
    if (turn !== undefined) yield part === undefined ? turn : { part, ...turn };
  }
}

/** Merges the logs by the times of their turns. Each log keeps its own order. */
function* byTime(logs: readonly Generator<ShownTurn>[]): Iterable<ShownTurn> {
  const next = logs.map((log) => log.next().value as ShownTurn | undefined);
  for (;;) {
    const times = next.map((turn) => turn?.atMs ?? Infinity);
    const i = times.indexOf(Math.min(...times));
    if (next[i] === undefined) return;
    yield next[i];
    next[i] = logs[i]!.next().value as ShownTurn | undefined;
  }
}

/** Returns whether there were any turns. */
async function printTurns(turns: Iterable<ShownTurn>, node: string, json: boolean, format: Format): Promise<boolean> {
  let isAny = false;
  const lines = Iterator.from(turns).flatMap((turn) => {
    isAny = true;
    if (!json) return turnLines(turn, format);
    return [JSON.stringify(withKeyPaths({ node, ...turn, at: new Date(turn.atMs).toISOString() }))];
  });
  await printEach(lines, asLine);
  return isAny;
}

function* turnLines(shown: ShownTurn, format: Format): Iterable<string> {
  const { part, turn, atMs, input, changes, kept, sent, patchBytes } = shown;
  const head = `${part === undefined ? "" : `${part}/`}${turn}  ${new Date(atMs).toISOString().replace("T", " ")}  ${input === "birth" ? "first start" : format(input)}`;
  yield `${head}${" ".repeat(Math.max(2, 78 - head.length))}${readableBytes(patchBytes)}`;
  for (const change of changes) yield `    ${changeLine(change, textWidth, format)}`;
  for (const { text } of kept) yield `    ${new Phrase([format(text)]).within(textWidth)}`;
  for (const { to, text } of sent) yield `    ${new Phrase([`-> ${to}: ${formatNames(text)}`]).within(textWidth)}`;
}

/** Longer lines are cut. --json prints everything, and `inspect` shows the current state. */
const textWidth = 114;

function* groupLines(groups: Iterable<GroupReport>, json: boolean): Iterable<string> {
  if (!json) yield groupLine("FILE", ["OFFSET", "GROUP", "TURNS", "BYTES", "DURABLE"], "STATE");
  for (const { file, offset, group, baseTurn, lastTurn, payloadBytes: bytes, durableGroup, ...flags } of groups) {
    const state = flags.mark ? "mark" : !flags.whole ? "torn" : flags.current ? "ok" : "replaced";
    const firstTurn = flags.mark ? null : baseTurn + 1;
    const turns = firstTurn === null ? "" : firstTurn >= lastTurn ? lastTurn : `${firstTurn}-${lastTurn}`;
    if (json) yield JSON.stringify({ file, offset, group, firstTurn, lastTurn, bytes, durableGroup, state });
    else yield groupLine(file, [offset, group, turns, bytes, durableGroup], state);
  }
}

const groupWidths = [9, 9, 19, 9, 9];

function groupLine(file: string, figures: readonly (string | number)[], state: string): string {
  return [file.padEnd(14), ...figures.map((figure, i) => String(figure).padStart(groupWidths[i]!)), state].join("  ");
}
