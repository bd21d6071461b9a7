/**
 * Finds a word in what a node has on its disk: the state, sleeping keys, older messages of outboxes, and the last turns.
 * Takes long, and so runs in the thread beside the node (past-thread.ts).
 */
import { performance } from "node:perf_hooks";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { readBlock } from "../../log/writing/outbox-blocks.ts";
import { requireDirectory, type DirectoryState } from "../../observe/log/read-directory.ts";
import { describeTurns } from "../../observe/log/read-turns.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import { Hits, maxPerKind, valueHit, type Hit } from "../../observe/state/hits.ts";
import { searchKey, searchState } from "../../observe/state/search-state.ts";
import { matchingWord, type Matches } from "../../observe/format/word-match.ts";
import { LoadedBlock, type StoredBlock } from "../../protocol/outbox-block.ts";
import type { KeyView } from "../../keys/view/key-view.ts";
import { contains, findWaitingInKey, messageHit, valuesOfPayload } from "./find-waiting.ts";

export interface StoredQuestion {
  readonly command: "find";
  readonly word: string;
  /** The node's last durable turn. */
  readonly durable: number;
  /** The running node knows best which messages still wait. */
  readonly outboxes: readonly StoredOutbox[];
}

interface StoredOutbox {
  readonly peer: string;
  readonly reach: string;
  readonly acknowledged: number;
  readonly blocks: readonly StoredBlock[];
}

const recentTurns = 1_000;
/** So many of them are searched however long it takes. */
const newestTurns = 100;
/** The searches of sleeping keys, of messages and of turns may each take this long. */
const timeoutMs = 3_000;

/** The search of all sleeping keys for one word, which may need many questions. */
interface SleeperSearch {
  readonly hits: Hits;
  /** The name of the last key that was searched. */
  after: string;
  searched: number;
  isDone: boolean;
  askedAtMs: number;
}

/** By word, the least recently asked first. A search that is done stays for a while, because other parts may need more questions. */
const searches = new Map<string, SleeperSearch>();
const maxSearches = 16;
const keepSearchMs = { open: 60_000, done: 15_000 };

/** Whether the next question for this word continues a search of the sleeping keys. */
export function continuesSearch(word: string): boolean {
  const search = searches.get(word);
  return search !== undefined && performance.now() - search.askedAtMs < keepSearchMs[search.isDone ? "done" : "open"];
}

/** Searches further sleeping keys for `maxMs`, and adds all that the search has found so far. */
export function findAsleep({ keys }: KernelView, word: string, hits: Hits, maxMs = timeoutMs): void {
  const isContinued = continuesSearch(word);
  const search = isContinued
    ? searches.get(word)!
    : { hits: new Hits(), after: "", searched: 0, isDone: false, askedAtMs: 0 };
  if (!search.isDone) search.isDone = searchOn(keys, search, matchingWord(word, keys.kinds), performance.now() + maxMs);
  search.askedAtMs = performance.now();
  searches.delete(word);
  if (isContinued || !search.isDone) searches.set(word, search);
  if (searches.size > maxSearches) searches.delete(searches.keys().next().value!);
  const { searched, isDone } = search;
  const total = isDone ? searched : Math.max(searched + 1, keys.asleep.count());
  const gap = `Only ${searched} of ${total} sleeping keys were searched so far. Search again to go on.`;
  // A key may have woken since it was searched.
  const news = search.hits.hits.filter(
    (hit) => !hits.hits.some(({ kind, what }) => kind === hit.kind && what === hit.what),
  );
  const sleepers = { searched, total, continues: !isDone };
  hits.addAll({ hits: news, more: search.hits.more, gaps: isDone ? search.hits.gaps : [gap], sleepers });
}

/** Continues the search until `endMs`. Returns true if no sleeping key is left to search. */
function searchOn(keys: KeyView, search: SleeperSearch, matches: Matches, endMs: number): boolean {
  const { hits } = search;
  try {
    for (const sleeper of keys.asleep.after(search.after)) {
      const copy = sleeper.read();
      if (!hits.isFull("state"))
        for (const value of searchKey(copy, matches, maxPerKind + 1)) hits.add(valueHit(value));
      findWaitingInKey(copy, matches, hits);
      search.after = sleeper.name;
      search.searched++;
      if (performance.now() >= endMs) return false;
    }
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    hits.gaps.push(`Only ${search.searched} sleeping keys were searched: ${error.message}.`);
  }
  return true;
}

/** `withTurns`: describing turns reads the log once more, which is only done where it is quick. */
export function findStored(
  directory: string,
  { kernel }: DirectoryState,
  { word, durable, outboxes }: StoredQuestion,
  withTurns: boolean,
): Hits {
  const matches = matchingWord(word, kernel.view.keys.kinds);
  const hits = new Hits();
  for (const location of searchState(kernel.view.state, matches, maxPerKind + 1).found) hits.add(valueHit(location));
  if (kernel.view.executed < durable)
    hits.gaps.push(`The state is large, and was searched as it was after turn ${kernel.view.executed} of ${durable}.`);
  if (kernel.view.state.sleep !== undefined) findAsleep(kernel.view, word, hits);
  if (hits.sleepers?.continues === true) return hits;
  const disk = new NodeDisk();
  const { manifest } = requireDirectory(disk, directory);
  const endMs = performance.now() + timeoutMs;
  for (const outbox of outboxes) {
    const isSearched = (stored: StoredBlock): boolean => {
      if (hits.isFull("message")) return true;
      if (performance.now() > endMs) return false;
      const load = (): LoadedBlock => new LoadedBlock(stored, readBlock(disk, directory, manifest.salt, stored.block));
      // A block cannot be read if its messages have just been delivered.
      const block = unlessThrown(MaceKenError, load);
      if (block !== undefined) searchBlock(block, outbox, matches, hits);
      return block !== undefined;
    };
    const missed = outbox.blocks.filter((stored) => !isSearched(stored));
    const count = missed.reduce((sum, { first, last }) => sum + last - first + 1, 0);
    if (count > 0) hits.gaps.push(`${count} messages for ${outbox.peer} wait on the disk, and were not searched.`);
  }
  const turnsFrom = (first: number) => describeTurns(disk, directory, manifest, first, { upTo: durable }).turns;
  if (withTurns) findInTurns(turnsFrom, durable, matches, hits);
  return hits;
}

/** A log can only be read forwards. If that takes too long, the search skips to the newest turns, which matter most. */
export function findInTurns(
  turnsFrom: (first: number) => Iterable<TurnDescription>,
  last: number,
  matches: Matches,
  hits: Hits,
  maxMs = timeoutMs,
): void {
  const endMs = performance.now() + maxMs;
  const firstOfNewest = last - newestTurns + 1;
  function* turns(): Iterable<TurnDescription> {
    for (const turn of turnsFrom(Math.max(1, last - recentTurns + 1))) {
      if (turn.turn < firstOfNewest && performance.now() > endMs) {
        hits.gaps.push(`Turns ${turn.turn} to ${firstOfNewest - 1} were not searched, because it takes too long.`);
        return yield* turnsFrom(firstOfNewest);
      }
      yield turn;
    }
  }
  const found = Array.from(turns(), (turn) => turnHit(turn, matches)).filter((hit) => hit !== undefined);
  for (const hit of found.slice(-maxPerKind)) hits.add(hit);
  if (found.length > maxPerKind) hits.haveMore("turn");
}

function searchBlock(
  block: LoadedBlock,
  { peer, reach, acknowledged }: StoredOutbox,
  matches: Matches,
  hits: Hits,
): void {
  for (let number = Math.max(block.stored.first, acknowledged + 1); number <= block.stored.last; number++) {
    const payload = block.payloadOf(number);
    const search = contains(valuesOfPayload(payload), matches);
    let step = search.next();
    while (step.done !== true) step = search.next();
    if (step.value) hits.add(messageHit(peer, payload, reach));
  }
}

const internalNumbers = /\b(?:call|dead letter|State \{ (?:call|id):) \d+|^\(node\)\.\w+\[\d+\]/g;

/**
 * A turn is searched as `maceken log` prints it, without the numbers of calls, timers and letters. Undefined if it does
 * not match.
 */
function turnHit({ turn, atMs, input, changes, kept, sent }: TurnDescription, matches: Matches): Hit | undefined {
  const isMeant = (line: string): boolean => matches(line.replace(internalNumbers, ""));
  const lines = [...changes, ...kept].map(({ text }) => text).concat(sent.map(({ to, text }) => `-> ${to}: ${text}`));
  const about = lines.filter(isMeant);
  if (about.length === 0 && !isMeant(input)) return undefined;
  return { kind: "turn", id: turn, what: `${new Date(atMs).toISOString()} ${input}`, about };
}
