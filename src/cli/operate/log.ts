/**
 * `maceken log`: prints the turns in a node's log in words, or its groups of records as they are on disk. Changes
 * nothing.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { groupsOf, verifyLog, type GroupReport } from "../../log/reading/verify.ts";
import type { Change } from "../../observe/state/describe-patch.ts";
import { formatName, isPathName } from "../../base/service-key.ts";
import { hintForUnknown } from "../../base/removed-names.ts";
import { withKeyPaths } from "../../observe/format/json-names.ts";
import { formatNames, formatPaths } from "../../observe/format/format-names.ts";
import { serviceTextsIn, storedNamesOf } from "../../observe/format/typed-keys.ts";
import { Phrase } from "../../observe/format/phrase.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeLogs, onlyForOnePart } from "../command/each-part.ts";
import { withDirectory, withNode } from "../command/log-option.ts";
import { exitCode } from "../command/exit-codes.ts";
import { loadApp } from "../command/load-app.ts";
import { print } from "../command/output.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";
import { narrowedTo, narrowedToPath } from "../../observe/log/narrowed-turn.ts";
import type { TurnsRead } from "../../observe/log/read-turns.ts";
import { readBesideNode } from "../command/beside-node.ts";
import { FreezingDisk } from "../../log/disk/freezing-disk-node.ts";
import { Kinds } from "../../service/kinds.ts";
import { pathMatcher, pathRemedy, trySelectKeys } from "../../observe/state/typed-paths.ts";
import { batchesOf } from "./long-output.ts";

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
async function run(input: CommandInput, node: NodeLogs, isOfKind?: NameTest): Promise<number> {
  const { parts, log, whole } = node;
  const { service, app } = input.values;
  const json = input.flags["json"] === true;
  const isGroups = input.flags["groups"] === true;
  if (whole !== undefined) {
    if (isGroups) throw onlyForOnePart(whole, "--groups");
    if (input.numbers["from"] !== undefined) throw onlyForOnePart(whole, "--from");
  } else {
    const { directory, manifest } = requireDirectory(new NodeDisk(), parts[0]!.place);
    if (isGroups) {
      await printAll(groupLines(groupsOf(new NodeDisk(), directory, manifest.salt), json));
      return exitCode.ok;
    }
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
      const opened = await openLog(disk, directory, index, input).catch((error) =>
        Promise.reject(inPart(index, error)),
      );
      const wasOpened = isOfKind !== undefined && [undefined, 0, ...partsOfService].includes(index);
      if (!json && !wasOpened && opened.read.snapshotTurn >= Math.max(1, opened.first))
        await print(`${index === undefined ? "" : `part ${index}: `}${replacedText(opened.read)}`);
      logs.push({ index, ...opened });
      return openNext();
    };
    return withDirectory(place, log, open, { skipsSorted: true }).finally(() => disk.thaw());
  };
  const ofKind = await openNext();
  return ofKind === undefined ? exitCode.ok : run(input, node, ofKind);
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
  const format = (text: string): string => formatPaths(text, (name) => logs.some(({ read }) => read.hasService(name)));
  const printMerged = (ofLogs: readonly Generator<ShownTurn>[]): Promise<boolean> => {
    const turns = byTime(ofLogs);
    // Each log has been cut to its own last turns already.
    const shown = last === undefined || logs.length === 1 ? turns : [...turns].slice(-last);
    return printTurns(shown, wholeName ?? name, json, format);
  };
  if (await printMerged(logs.map(({ read, index }) => turnsAbout(read, isOfKind ?? service, index)))) return;
  // Only the whole log shows that no service has this name, so a field needs a second pass.
  if (service !== undefined && mayBeField(logs, service)) {
    const again = await Promise.all(logs.map(({ disk, directory, index }) => openLog(disk, directory, index, input)));
    const paths = servicesOfField(service, read.kinds()).map(({ path }) => path);
    if (await printMerged(again.map(({ read }, i) => turnsAboutField(read, paths, logs[i]!.index)))) return;
  }
  const kinds = read.kinds() ?? new Kinds();
  const selection = service === undefined ? undefined : trySelectKeys(kinds, service);
  const isKind = selection !== undefined && !(selection instanceof MaceKenError) && selection.name === undefined;
  if (isKind && isOfKind === undefined) return pathMatcher(kinds, service!);
  if (service !== undefined && !isKind && !logs.some(({ read }) => mayHaveService(read, service))) {
    const ofKinds = kinds.all.size === 0 ? "" : ` ${pathRemedy(kinds, service)}`;
    if (wholeName === undefined) throw noSuchService(name, service, read.services(), ofKinds);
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
): Promise<Omit<OpenLog, "index">> {
  const { directory, manifest } = requireDirectory(disk, path);
  const { streamTurns } = await import("../../observe/log/read-turns.ts");
  const warnOfGap = (firstMissed: number, lastMissed: number): void => {
    const part = index === undefined ? "" : `part ${index}: `;
    process.stderr.write(`${part}turns ${firstMissed} to ${lastMissed} are left out: the node has just removed them\n`);
  };
  const open = (): Omit<OpenLog, "index"> => {
    // No sorted file is read, so none needs to keep its space.
    disk.unpin();
    const { lastTurn, problem } = verifyLog(disk, directory, manifest.salt, manifest.born);
    if (problem !== null) throw problem;
    const first = last === undefined ? from : Math.max(from, lastTurn - last + 1);
    const read = streamTurns(disk, directory, manifest, { first, last: lastTurn }, warnOfGap);
    return { name: manifest.name, disk, directory, read, first, lastTurn: Math.max(lastTurn, read.snapshotTurn) };
  };
  // A long listing can go on behind turns that the node has removed, but of the last few turns nothing would be left.
  const freezesAtOnce = last !== undefined && (index ?? 0) < maxFrozenParts;
  return readBesideNode(directory, open, { disk, staysFrozen: true, freezesAtOnce });
}

function replacedText({ snapshotTurn }: TurnsRead): string {
  return `turns up to ${snapshotTurn} were replaced by a snapshot\n`;
}

/** A log may be long, so lines are printed while it is read. */
async function printAll(lines: Iterable<string>): Promise<void> {
  for (const batch of batchesOf(lines)) await print(`${batch.map(visibleLine).join("\n")}\n`);
}

/** The stored name of the service that the operator has typed; undefined if the turns so far have not had it. */
function storedNameIn({ kinds, hasService }: TurnsRead, typed: string): string | undefined {
  return storedNamesOf(typed, kinds()).find(hasService);
}

/**
 * Also true if the service may be a sleeping key: one that was on disk during all turns of the log appears in none of
 * them.
 */
function mayHaveService(read: TurnsRead, typed: string): boolean {
  if (storedNameIn(read, typed) !== undefined || storedNamesOf(typed, read.kinds()).some(read.maySleep)) return true;
  // A field of a key may not have changed in these turns.
  return servicesOfField(typed, read.kinds()).some(({ name }) => isPathName(name) && read.hasService(name));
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
type ChangeLine = (change: Change, width: number, format: Format) => string;

function* turnsAbout(read: TurnsRead, service: string | NameTest | undefined, part?: number): Generator<ShownTurn> {
  let name: string | undefined;
  const isChosen: NameTest = typeof service === "function" ? service : (each) => each === (name ?? service);
  for (const whole of read.turns) {
    if (typeof service === "string") name ??= storedNameIn(read, service);
    const turn = service === undefined ? whole : narrowedTo(whole, isChosen);
    if (turn !== undefined) yield part === undefined ? turn : { part, ...turn };
  }
}

function* turnsAboutField(read: TurnsRead, paths: readonly string[], part?: number): Generator<ShownTurn> {
  for (const whole of read.turns) {
    const turn = paths.map((path) => narrowedToPath(whole, path)).find((each) => each !== undefined);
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
  const { changeLine } = await import("../../observe/state/describe-patch.ts");
  let isAny = false;
  function* lines(): Iterable<string> {
    for (const turn of turns) {
      isAny = true;
      if (json)
        yield JSON.stringify(
          withKeyPaths({ node, ...turn, at: new Date(turn.atMs).toISOString(), changes: turn.changes }),
        );
      else yield* turnText(turn, changeLine, format);
    }
  }
  await printAll(lines());
  return isAny;
}

function* turnText(
  { part, turn, atMs, input, changes, kept, sent, patchBytes }: ShownTurn,
  changeLine: ChangeLine,
  format: Format,
): Iterable<string> {
  const head = `${part === undefined ? "" : `${part}/`}${turn}  ${new Date(atMs).toISOString().replace("T", " ")}  ${input === "birth" ? "first start" : format(input)}`;
  yield `${head}${" ".repeat(Math.max(2, 78 - head.length))}${readableBytes(patchBytes)}`;
  for (const change of changes) yield `    ${changeLine(change, textWidth, format)}`;
  for (const { text } of kept) yield `    ${new Phrase([format(text)]).within(textWidth)}`;
  for (const { to, text } of sent) yield `    ${new Phrase([`-> ${to}: ${formatNames(text)}`]).within(textWidth)}`;
}

/** Longer lines are cut. --json prints everything, and `inspect` shows the current state. */
const textWidth = 114;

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
