/**
 * What the dashboard's page asks a running node: an operator's commands, and a few questions of its own. The past
 * is read from the log by a thread, so that no question delays turns for more than some milliseconds.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Histogram, Histograms } from "../../base/histogram.ts";
import { wallMs } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { DriverFigures } from "../../observe/state/metrics.ts";
import { isInTrouble, isOwnPart } from "../../observe/state/own-parts.ts";
import { peerReport } from "../../observe/state/peers.ts";
import { attentionOf, peerNames, type Watched } from "./attention.ts";
import type { DashboardRequest, Overview, PeersFound, TimesOf } from "./dashboard-data.ts";
import { Finder } from "./find.ts";
import { partOfList, type ListCommand } from "./live-lists.ts";
import { Past, type PastQuestion } from "./past.ts";
import { inSlices } from "./slices.ts";

export interface DashboardOptions extends Watched {
  /** Answers an operator's commands (control-commands.ts). */
  control(request: unknown): Promise<unknown>;
  figures(): DriverFigures;
  /** See `Overview`. */
  readonly dashboards?: Overview["dashboards"];
}

const peersAtOnce = 50;
const entriesAtOnce = 50;
/** Several people may look at once. */
const overviewMs = 1_000;

function isList(command: string): command is ListCommand {
  return ["dead ls", "frames ls", "deferred ls", "timers ls", "effects ls"].includes(command);
}

export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #past: Past | undefined;
  readonly #finder: Finder;
  #overview: Promise<Overview> | undefined;
  #overviewAtMs = 0;

  constructor(options: DashboardOptions) {
    this.#options = options;
    this.#past = options.directory === undefined ? undefined : new Past(options.directory);
    this.#finder = new Finder(options, (question) => this.#askPast(question));
  }

  /** The answer as JSON. Errors: MK_USAGE, and those of the commands. */
  async answer(asked: unknown): Promise<string> {
    const request = demandRequest(asked);
    const { kernel, control } = this.#options;
    switch (request.command) {
      case "overview":
        return JSON.stringify(await this.#lastOverview());
      case "peers find":
        return JSON.stringify(await findPeers(kernel, request.text ?? "", request.skip ?? 0));
      case "find":
        return JSON.stringify(await this.#finder.find(request.word));
      case "turns":
        return this.#askPast({ command: "turns", upTo: Math.min(request.upTo ?? Infinity, kernel.durable) });
      case "search":
        return this.#askPast(request);
    }
    const { command, after = 0 } = request as { readonly command: string; readonly after?: number };
    if (isList(command)) {
      return JSON.stringify(await partOfList(this.#options, command, { after, most: entriesAtOnce }));
    }
    if (request.command === "inspect" && request.turn !== undefined) return this.#askPast(request);
    return JSON.stringify((await control(request)) ?? null);
  }

  async stop(): Promise<void> {
    await this.#past?.stop();
  }

  async #askPast(question: PastQuestion): Promise<string> {
    if (this.#past === undefined)
      throw new MaceKenError("MK_USAGE", "this node keeps no log", {
        remedy: "Start it without --without-durability.",
      });
    return this.#past.ask(question);
  }

  #lastOverview(): Promise<Overview> {
    if (this.#overview === undefined || wallMs() - this.#overviewAtMs > overviewMs) {
      this.#overviewAtMs = wallMs();
      this.#overview = overviewOf(this.#options);
    }
    return this.#overview;
  }
}

/** An operator's commands have the rest of their parts checked by `control`. */
function demandRequest(asked: unknown): DashboardRequest | PastQuestion {
  const { command, text, skip, turn, upTo, after } = (asked ?? {}) as Record<string, unknown>;
  const isNumber = (value: unknown): boolean =>
    value === undefined || (Number.isSafeInteger(value) && (value as number) >= 0);
  const isFit =
    typeof command === "string" &&
    [skip, turn, upTo, after].every(isNumber) &&
    (command === "search" ? typeof text === "string" && text !== "" : text === undefined || typeof text === "string");
  const isPast = command === "search" || command === "inspect";
  if (isFit && (turn === undefined || isPast)) return asked as DashboardRequest;
  throw new MaceKenError("MK_USAGE", "the request has a part of the wrong type", { remedy: "Load the page again." });
}

async function overviewOf(options: DashboardOptions): Promise<Overview> {
  const { kernel, refuses } = options;
  const { state, counters, executed, durable } = kernel;
  const atMs = wallMs();
  const attention = await attentionOf(options, atMs);
  const { log, turnTimes, slowTurns = 0, parts } = options.figures();
  let messages = 0;
  await inSlices(kernel.channels.outboxes(), ({ length }) => void (messages += length));
  return {
    name: kernel.options.name,
    version: state.version,
    services: Array.from(state.services.keys()).slice(0, mostServices),
    keys: state.keyed?.size,
    atMs,
    uptimeMs: Math.round(process.uptime() * 1_000),
    executed,
    durable,
    refuses: refuses() ?? null,
    attention,
    counters: {
      turns: counters.turns,
      failures: counters.failures,
      sent: counters.sent,
      received: counters.received,
      slowTurns,
      logBytes: log?.counters.bytesWritten ?? 0,
      syncs: log?.counters.syncs ?? 0,
    },
    turnTimes: timesByName(turnTimes),
    syncTimes: timesOf("", log?.syncTimes ?? { counts: [], sum: 0 }),
    waiting: {
      calls: state.suspended?.size ?? 0,
      timers: state.timers.size,
      effects: state.effects.size,
      deferred: state.deferred.size,
      dead: state.dead.size,
      messages,
    },
    heapBytes: process.memoryUsage().heapUsed,
    dashboards: options.dashboards,
    partView: parts,
  };
}

const mostServices = 100;

function timesByName(times: Histograms | undefined): TimesOf[] {
  return Array.from(times?.byName ?? [], ([name, each]) => timesOf(name, each));
}

function timesOf(name: string, { counts, sum }: Pick<Histogram, "counts" | "sum">): TimesOf {
  return { name, counts, sum };
}

const order = ["refused", "unreachable", "away", "connected", "resting"];

/** Those in trouble first, then those for which most waits. */
async function findPeers(kernel: KernelView, text: string, skip: number): Promise<PeersFound> {
  const found: { readonly name: string; readonly trouble: number; readonly waiting: number }[] = [];
  const needle = text.toLowerCase();
  await inSlices(peerNames(kernel), (name) => {
    if (!name.toLowerCase().includes(needle)) return;
    const { state } = kernel.peers.reachOf(name);
    if (isOwnPart(kernel, name) && !isInTrouble(state)) return;
    const trouble = order.indexOf(state);
    found.push({ name, trouble, waiting: kernel.channels.get(name)?.outbox.length ?? 0 });
  });
  found.sort((a, b) => a.trouble - b.trouble || b.waiting - a.waiting || (a.name < b.name ? -1 : 1));
  const peers = found.slice(skip, skip + peersAtOnce).map(({ name }) => peerReport(kernel, name, true));
  const ownParts = peers.map(({ name }) => name).filter((name) => isOwnPart(kernel, name));
  return { peers, count: found.length, skip, ownParts };
}
