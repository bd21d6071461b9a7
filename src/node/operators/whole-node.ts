/**
 * The metrics and the dashboard of a node in parts, as any of its parts serves them: asks each part for its own answer, its *share*
 * (parts/part-commands.ts), and merges the shares by the command's row. A part that is away or late is shown as such, and delays nothing for long.
 */
import { MaceKenError } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import { delay, wallMs } from "../../base/timers-node.ts";
import { partOfTypedKey } from "../../observe/format/typed-keys.ts";
import { partsMetricsText } from "../../observe/state/part-metrics.ts";
import type { Machine } from "../discovery/machines-table.ts";
import { askParts } from "../parts/ask-parts.ts";
import type { ControlRequest } from "./command-table.ts";
import { type DashboardRow, figuresTimeoutMs, findDashboardRow, validateForPage } from "./dashboard-commands.ts";
import { type Share, standbysOf } from "./merge-dashboards.ts";
import { type PartShare, thisMachine } from "../parts/part-commands.ts";

export interface WholeNodeOptions {
  readonly part: NodePart;
  /** Answers an operator's commands in this part. Errors: MK_HELD_BACK while the part starts, or is a standby. */
  control(request: ControlRequest): Promise<unknown>;
  ownMetrics(): string;
  /** The URL of the database with the logs, if there is one. */
  readonly log: string | undefined;
}

/** For a broadcast whose row has no timeout of its own. */
const broadcastTimeoutMs = 10_000;
/** This is long because a question about the past reads a whole log. */
const onePartTimeoutMs = 60_000;
const machinesEveryMs = 5_000;

export class WholeNode {
  readonly #options: WholeNodeOptions;
  #metrics: Promise<string> | undefined;
  #machines: Promise<readonly Machine[] | undefined> | undefined;
  #machinesAgainMs = 0;

  constructor(options: WholeNodeOptions) {
    this.#options = options;
  }

  /** The route needs no token, so concurrent requests share one fan-out. */
  metrics(): Promise<string> {
    return (this.#metrics ??= this.#gatherMetrics().finally(() => (this.#metrics = undefined)));
  }

  async #gatherMetrics(): Promise<string> {
    const { part: own, log, ownMetrics } = this.#options;
    const request = { command: "own metrics", ...(log === undefined ? {} : { machine: thisMachine }) } as const;
    const [shares, machines] = await Promise.all([this.#askAll(request, figuresTimeoutMs), this.#lastMachines()]);
    // A part that starts, or a standby, cannot ask the others.
    if (shares[own.index] instanceof MaceKenError)
      return partsMetricsText(own.node, [{ part: own.index, isUp: false, text: ownMetrics() }]);
    const pages = shares.map((share, part) =>
      share instanceof MaceKenError
        ? { part, isUp: false }
        : { ...share, part, isUp: true, standbys: machines && standbysOf(machines, part).length },
    );
    return partsMetricsText(own.node, pages);
  }

  /** Answers the dashboard's page with JSON. Errors: MK_USAGE, and those of the parts. */
  async answer(asked: unknown): Promise<string> {
    const { part, ...question } = (asked ?? {}) as { readonly part?: number };
    const row = findDashboardRow(question);
    // The number of a turn means something only in its part.
    if (row?.isBroadcast === true && !("turn" in question)) return JSON.stringify(await this.#broadcast(row, question));
    // An ID means nothing without its part, so the index -1 has such a request refused.
    const index = row?.isAboutKey === true ? this.#partOfKey(row, question) : (part ?? row?.defaultPart ?? -1);
    return (await this.#ask(index, { command: "own dashboard", question }, onePartTimeoutMs)).text!;
  }

  #partOfKey(row: DashboardRow, question: object): number {
    validateForPage(row, question);
    const { service, key } = question as Readonly<Record<"service" | "key", string>>;
    return partOfTypedKey("key" in row.arguments ? key : service, this.#options.part.count);
  }

  /** Throws if no part answers, and if a command that writes has failed in any part. */
  async #broadcast(row: DashboardRow, question: object): Promise<unknown> {
    validateForPage(row, question);
    const own = this.#options.part;
    const machines = this.#lastMachines();
    const shares = await this.#askAll({ command: "own dashboard", question }, row.timeoutMs ?? broadcastTimeoutMs);
    const failed = shares.filter((share) => share instanceof MaceKenError);
    if (failed.length === shares.length) throw shares[own.index];
    if (row.writes && failed.length > 0)
      throw new MaceKenError("MK_NODE_SILENT", `done in all parts but ${failed.length}: ${failed[0]!.message}`, {
        remedy: "Repeat it when all parts answer.",
      });
    const answers = shares.flatMap((share, part) =>
      share instanceof MaceKenError ? [] : [{ part, answer: JSON.parse(share.text!) as unknown }],
    );
    return row.merge!(answers, question, { name: own.node, count: own.count, own, shares, machines });
  }

  #ask(part: number, request: ControlRequest, waitMs: number): Promise<PartShare> {
    const isUrgent = waitMs === figuresTimeoutMs;
    return this.#options.control({ command: "of part", part, request, waitMs, isUrgent }) as Promise<PartShare>;
  }

  #askAll(request: ControlRequest, timeoutMs: number): Promise<Share[]> {
    const parts = Array.from({ length: this.#options.part.count }, (_, part) => part);
    return askParts(parts, (part) => this.#ask(part, request, timeoutMs));
  }

  /** Undefined without a database, and while the database does not answer. */
  #lastMachines(): Promise<readonly Machine[] | undefined> | undefined {
    const { log, part } = this.#options;
    if (log === undefined || wallMs() < this.#machinesAgainMs) return this.#machines;
    // Open no second connection while the first one waits.
    this.#machinesAgainMs = Infinity;
    const read = import("../discovery/machines-table.ts")
      .then(({ machinesOf }) => machinesOf(log, part.node))
      .then((all) => (all.length === 0 ? undefined : all))
      .catch(() => undefined)
      .finally(() => (this.#machinesAgainMs = wallMs() + machinesEveryMs));
    return (this.#machines = Promise.race([read, delay(figuresTimeoutMs, undefined, { ref: false })]));
  }
}
