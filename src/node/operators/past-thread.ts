/**
 * The thread that answers what the dashboard asks about the past: it reads the node's log and applies it to a state of its
 * own, so that the node's turns are not delayed. Changes nothing.
 */
import { parentPort, workerData } from "node:worker_threads";
import { performance } from "node:perf_hooks";
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { topOfName } from "../../base/service-key.ts";
import { formatPaths } from "../../observe/format/format-names.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { followFrom } from "../../log/reading/history-start.ts";
import {
  requireDirectory,
  readDirectory,
  whileRunning,
  type DirectoryState,
} from "../../observe/log/read-directory.ts";
import { narrowedTo } from "../../observe/log/narrowed-turn.ts";
import { describeTurns } from "../../observe/log/read-turns.ts";
import { searchWithSleepers } from "../../observe/state/search-state.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import { matchingText } from "../../observe/format/word-match.ts";
import { commandTable } from "./command-table.ts";
import { storedReader } from "./control-commands.ts";
import type { TurnsFound } from "./dashboard-data.ts";
import { continuesSearch, findStored } from "./find-stored.ts";
import type { PastQuestion } from "./past.ts";

const { directory } = workerData as { readonly directory: string };
const maxTurns = 50;
/** One question for the turns of a key or a text searches this many turns of the node, and returns the last few. */
const maxSearchedTurns = 50_000;
const maxTurnsOfKey = 20;
const maxFound = 100;
const maxSleeperSearchMs = 5_000;
const maxChangesPerTurn = 200;
/** The newest state is cached for this time, or for ten times as long as reading it took if that is longer. */
const freshMs = 3_000;
/** If the state is read within `state`, `maceken find` always reads the newest one. Within `turns`, it also searches the last turns. */
const quickMs = { state: 5_000, turns: 1_500 };

/** The state that was read last is cached, because an operator usually inspects several paths of it. */
let cached: (DirectoryState & { readonly turn: number | undefined; readonly staleAtMs: number }) | undefined;
let lastReadMs = 0;

installRuntime();
parentPort!.on("message", async ({ number, question }: { number: number; question: PastQuestion }) => {
  try {
    const isRunning = async (): Promise<boolean> => true;
    const answer = await whileRunning(directory, () => answerTo(question), isRunning);
    parentPort!.postMessage({ number, json: JSON.stringify(answer) });
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    const { code, message, remedy } = error;
    parentPort!.postMessage({ number, error: { code, message, remedy } });
  }
});

function answerTo(question: PastQuestion): unknown {
  if (question.command === "turns") {
    const { upTo, text = "", name } = question;
    const isChosen = name === undefined ? showsText(text) : concerns(name);
    return turnsUpTo(upTo, text === "" ? maxTurns : maxSearchedTurns, maxTurns, (turn) =>
      isChosen(turn) ? turn : undefined,
    );
  }
  if (question.command === "key turns")
    return turnsUpTo(question.upTo, maxSearchedTurns, maxTurnsOfKey, (turn) =>
      narrowedTo(turn, (name) => name === question.service),
    );
  if (question.command === "find") {
    const isBehind = (cached?.kernel.view.executed ?? 0) < question.durable;
    if (lastReadMs < quickMs.state && isBehind && !continuesSearch(question.word)) forgetState();
    const state = stateAt(undefined);
    return findStored(directory, state, question, lastReadMs < quickMs.turns);
  }
  const { view } = stateAt(question.turn).kernel;
  const answer =
    question.command === "search"
      ? searchWithSleepers(view, matchingText(question.text, view.keys.kinds), maxFound, maxSleeperSearchMs)
      : commandTable.inspect.answer(storedReader(view), question);
  return { ...answer, turn: view.executed };
}

function forgetState(): void {
  cached?.sorted.close();
  cached = undefined;
}

function stateAt(turn: number | undefined): DirectoryState {
  if (cached !== undefined && cached.turn === turn && performance.now() < cached.staleAtMs) return cached;
  // Two states may be more than there is memory for.
  forgetState();
  const beginMs = performance.now();
  const read = readDirectory(directory, turn);
  const endMs = performance.now();
  lastReadMs = endMs - beginMs;
  const staleAtMs = turn === undefined ? endMs + Math.max(freshMs, 10 * lastReadMs) : Infinity;
  cached = { ...read, turn, staleAtMs };
  return cached;
}

function showsText(text: string): (turn: TurnDescription) => boolean {
  const needle = text.toLowerCase();
  return ({ turn, input, changes, kept, sent }) =>
    String(turn) === text.replaceAll(",", "") ||
    [input, ...[...changes, ...kept].map((each) => each.text), ...sent.map((each) => `${each.to}: ${each.text}`)].some(
      (line) => formatPaths(line).toLowerCase().includes(needle),
    );
}

/** The keys below the key count too, and so do the messages to it. */
function concerns(name: string): (turn: TurnDescription) => boolean {
  const isChosen = (service = ""): boolean => service === name || topOfName(service) === name;
  return (turn) => narrowedTo(turn, isChosen) !== undefined || turn.sent.some(({ service }) => isChosen(service));
}

/** The last `max` that `select` returns, of the `count` turns up to `upTo`. */
function turnsUpTo(
  upTo: number,
  count: number,
  max: number,
  select: (turn: TurnDescription) => TurnDescription | undefined,
): TurnsFound {
  const disk = new NodeDisk();
  const { manifest } = requireDirectory(disk, directory);
  const { snapshotTurn } = followFrom(disk, directory, manifest.salt, upTo - 1);
  // Reading a large state for nothing would take long.
  if (snapshotTurn > 0 && snapshotTurn >= upTo) return { turns: [], snapshotTurn, from: snapshotTurn + 1 };
  let from = Math.max(1, upTo - count + 1);
  const read = describeTurns(disk, directory, manifest, from);
  const turns: TurnDescription[] = [];
  for (const whole of read.turns) {
    if (whole.turn > upTo) break;
    const turn = select(whole);
    if (turn === undefined) continue;
    if (turns.length === max) from = turns.shift()!.turn + 1;
    turns.push({
      ...turn,
      asleep: turn.asleep?.slice(0, 1) ?? [],
      changes: turn.changes.slice(0, maxChangesPerTurn),
      kept: turn.kept.slice(0, maxChangesPerTurn),
    });
  }
  return { turns: turns.reverse(), snapshotTurn: read.snapshotTurn, from };
}
