/**
 * The dashboard's side of a running node: computes what the rows in dashboard-commands.ts ask for. Earlier states and turns
 * are read from the log by a thread (past.ts), so that no question delays turns for more than some milliseconds.
 */
import { MaceKenError } from "../../base/error.ts";
import { setTimeout, wallMs } from "../../base/timers-node.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { keyFigures } from "../../observe/state/key-figures.ts";
import type { DriverFigures } from "../../observe/state/metrics.ts";
import { isInTrouble, isOwnPart, peerReport } from "../../observe/state/peers.ts";
import { isOfProgram } from "../../observe/state/timers.ts";
import { attentionOf, peerNames, type Watched } from "./attention.ts";
import type { NodeReader, ReadLimits } from "./command-row.ts";
import { answerPage, JsonText } from "./dashboard-commands.ts";
import type { Overview, PeersFound } from "./dashboard-data.ts";
import { maxNodes, type NodeFindings } from "./find-client.ts";
import { Past, type PastQuestion } from "./past.ts";
import { inSlices } from "../process/slices.ts";
import { UnawaitedCalls } from "./unawaited-calls.ts";
import { countLetters } from "../../turn/sorted/letter-entries.ts";
import { type Findings, Hits } from "../../observe/state/hits.ts";
import { findWaiting } from "./find-waiting.ts";
import { matchingWord } from "../../observe/format/word-match.ts";
import { takeFirst } from "../../base/first-items.ts";
import type { StoredQuestion } from "./find-stored.ts";

export interface DashboardOptions extends Watched {
  /** Answers an operator's commands (control-commands.ts). */
  control(request: unknown): Promise<unknown>;
  figures(): DriverFigures;
  history?(): Overview["history"];
  /** Under `maceken dev`: the addresses of the dashboards of all nodes, by name. */
  readonly dashboards?: Overview["dashboards"];
}

const peersAtOnce = 50;
const order = ["refused", "unreachable", "away", "connected", "resting"];
const waitingTimeoutMs = 4_000;
/** This is shorter than the clients' timeout. */
const storedTimeoutMs = 12_000;
const maxSearches = 4;
/** Only listings read with these limits; `inspect` goes through `control`. */
const pageLimits: ReadLimits = { maxMeasured: 0, maxSleepers: 0, maxEntries: 50, yieldsToTurns: true };
/** An overview is cached this long, because several people may have the page open. */
const overviewMs = 1_000;

export class Dashboard {
  /** The listings of this reader have short pages, and let turns run during a scan. */
  readonly reader: NodeReader;
  readonly options: DashboardOptions;
  readonly #past: Past | undefined;
  #searchCount = 0;
  #overview: Promise<Overview> | undefined;
  #overviewAtMs = 0;

  constructor(options: DashboardOptions) {
    this.options = options;
    this.reader = { kernel: options.kernel, limits: pageLimits, process: {} };
    this.#past = options.directory === undefined ? undefined : new Past(options.directory);
  }

  /** Returns the answer as JSON. Errors: MK_USAGE, and those of the commands. */
  answer(request: unknown): Promise<string> {
    return answerPage(this, request);
  }

  /** Peers in trouble come first, and then those with the longest outboxes. */
  async findPeers(text: string, skip: number): Promise<PeersFound> {
    const { kernel } = this.options;
    const found: { readonly name: string; readonly trouble: number; readonly waiting: number }[] = [];
    const needle = text.toLowerCase();
    await inSlices(peerNames(kernel), (name) => {
      if (!name.toLowerCase().includes(needle)) return;
      const { state } = kernel.peers.reachOf(name);
      if (isOwnPart(kernel, name) && !isInTrouble(state)) return;
      found.push({ name, trouble: order.indexOf(state), waiting: kernel.channels.get(name)?.outbox.length ?? 0 });
    });
    found.sort((a, b) => a.trouble - b.trouble || b.waiting - a.waiting || (a.name < b.name ? -1 : 1));
    const peers = found.slice(skip, skip + peersAtOnce).map(({ name }) => peerReport(kernel, name, true));
    const ownParts = peers.map(({ name }) => name).filter((name) => isOwnPart(kernel, name));
    return { peers, count: found.length, skip, ownParts };
  }

  /** Searches what waits (find-waiting.ts) and what is stored (find-stored.ts), within a time limit. Errors: MK_HELD_BACK. */
  async find(word: string): Promise<NodeFindings> {
    if (this.#searchCount >= maxSearches)
      throw new MaceKenError("MK_HELD_BACK", "too many searches run already", { remedy: "Try again in a moment." });
    this.#searchCount++;
    try {
      const { kernel } = this.options;
      const all = new Hits();
      const searches = [this.#findStored(word), findWaiting(kernel, matchingWord(word), waitingTimeoutMs)];
      for (const findings of await Promise.all(searches)) all.addAll(findings);
      return { node: kernel.options.name, peers: takeFirst(peerNames(kernel), maxNodes), ...all };
    } finally {
      this.#searchCount--;
    }
  }

  /** If the thread fails or is late, the hits in the waiting work are still returned. */
  async #findStored(word: string): Promise<Findings> {
    const { kernel } = this.options;
    const outboxes: StoredQuestion["outboxes"][number][] = [];
    await inSlices(kernel.channels.outboxes(), ({ peer, acknowledged, blocks }) => {
      if (blocks.length > 0) outboxes.push({ peer, acknowledged, blocks, reach: kernel.peers.reachOf(peer).state });
    });
    const { promise: late, reject } = Promise.withResolvers<never>();
    const remedy = "Try again: the node keeps its copy of the state for a minute.";
    const tooLong = new MaceKenError("MK_HELD_BACK", `it takes longer than ${storedTimeoutMs / 1000} s`, { remedy });
    using _ = setTimeout(reject, storedTimeoutMs, tooLong).unref();
    try {
      const asked = this.askPast({ command: "find", word, durable: kernel.durable, outboxes });
      return JSON.parse((await Promise.race([asked, late])).text) as Findings;
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return { hits: [], more: [], gaps: [`The state was not searched: ${error.message}. ${error.remedy}`] };
    }
  }

  async stop(): Promise<void> {
    await this.#past?.stop();
  }

  async askPast(question: PastQuestion): Promise<JsonText> {
    if (this.#past === undefined)
      throw new MaceKenError("MK_USAGE", "this node keeps no log", {
        remedy: "Start it without --without-durability.",
      });
    return new JsonText(await this.#past.ask(question));
  }

  overview(): Promise<Overview> {
    if (this.#overview === undefined || wallMs() - this.#overviewAtMs > overviewMs) {
      this.#overviewAtMs = wallMs();
      this.#overview = overviewOf(this.options);
    }
    return this.#overview;
  }
}

async function overviewOf(options: DashboardOptions): Promise<Overview> {
  const { kernel, refuses } = options;
  const { state, executed, durable } = kernel;
  const atMs = wallMs();
  const attention = await attentionOf(options, atMs);
  const { turnTimes, parts } = options.figures();
  let messages = 0;
  await inSlices(kernel.channels.outboxes(), ({ length }) => {
    messages += length;
  });
  let timers = kernel.keys.asleep.countWork(["timer"]);
  await inSlices(state.timers.values(), (timer) => {
    if (isOfProgram(timer)) timers++;
  });
  const unawaitedCalls = UnawaitedCalls.of(kernel).count() ?? kernel.keys.asleep.countWork(["unawaitedCall"]);
  const totals = kernel.keys.totals();
  return {
    name: kernel.options.name,
    version: state.version,
    services: Array.from(state.services.keys()).slice(0, maxServices),
    kindNames: Object.fromEntries(
      [...kernel.keys.kinds.all.values()].flatMap((kind) => spacesOf(kind).map((space) => [space, kind.name])),
    ),
    keys: state.keyed && totals.keys,
    ...keyFigures(kernel),
    atMs,
    uptimeMs: Math.round(process.uptime() * 1_000),
    executed,
    durable,
    refuses: refuses() ?? null,
    attention,
    turnTimes: Array.from(turnTimes?.byName ?? [], ([name, { counts, sum }]) => ({ name, counts, sum })),
    waiting: {
      calls: totals.suspended + unawaitedCalls,
      timers,
      effects: totals.effects,
      deferred: state.deferred.size,
      dead: countLetters(state),
      messages,
    },
    heapBytes: process.memoryUsage().heapUsed,
    history: options.history?.(),
    dashboards: options.dashboards,
    partView: parts,
  };
}

const maxServices = 100;
