/**
 * The old process as the new one talks with it, on one machine or between two: the steps of conversation.ts from "read" on, apart from
 * the sockets that move.
 */
import { performance } from "node:perf_hooks";
import type { Outcome } from "../../base/rejection.ts";
import { wallMs } from "../../base/timers-node.ts";
import { graceMarginMs } from "../effects/effect-grace.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import { answerMessage, type FromNew, type FromOld, type RequestTaker, runHanded } from "./conversation.ts";
import type { DeploymentGate } from "./deployment-gate.ts";
import type { LineChannel } from "./line-channel.ts";
import type { Rehearsal } from "./way-back.ts";

/** An old process that settles this much too late is asked to end anyway, which has its own timeout. */
const lateMs = 5_000;

export class OldLine {
  readonly channel: LineChannel<FromNew, FromOld>;
  readonly offer: Extract<FromOld, { say: "read" }>;
  /** The times of this node's recent handovers, including this one once it has begun, in ms since 1970. */
  readonly takenOver: number[];
  phase: "read" | "end" | "ended" | "begun" = "read";
  /** The time from the message "end" to the first record of this process. Undefined without such a handover. */
  handOverMs: number | undefined;
  #askedToEndAtMs = 0;
  /** Undefined until the old process is asked to settle. */
  #settlesUntilMs: number | undefined;
  /** Set when this process has begun, which means that its first record is durable. */
  #node: RequestTaker | undefined;

  constructor(channel: OldLine["channel"], offer: OldLine["offer"]) {
    this.channel = channel;
    this.offer = offer;
    this.takenOver = [...offer.takenOver];
  }

  onMessage(message: Extract<FromOld, { say: string }>): void {
    if (message.say === "settled") this.#settlesUntilMs = 0;
    else if (message.say === "ended") this.phase = "ended";
    else if (message.say === "request") {
      const { request } = message;
      void runHanded(message, this.#node!).then((outcome) => this.answer(request, outcome));
    }
  }

  /** Call it repeatedly once this process has caught up. It asks the old process to settle as soon as the gate allows that. */
  mayEnd(gate: DeploymentGate | undefined): boolean {
    // The gate may have opened without this step, if the old process has connected late or the deployment is committed.
    const isOpen = gate?.isOpen ?? true;
    if (!isOpen && !gate!.maySettle) return false;
    const { effectGraceMs } = this.offer;
    if (effectGraceMs !== undefined && this.#settlesUntilMs === undefined) {
      this.#settlesUntilMs = performance.now() + effectGraceMs + graceMarginMs + lateMs;
      this.channel.send({ say: "settle" });
    }
    if (performance.now() < (this.#settlesUntilMs ?? 0)) return false;
    if (!isOpen) gate!.settled();
    return isOpen;
  }

  /** `http` is where this process will answer requests, if it is on another machine. */
  askToEnd(gate: DeploymentGate | undefined, rehearsal: Rehearsal, http?: HttpAddresses): void {
    const rehearsedMs = gate?.firstTurnsMs ?? rehearsal.rehearsedMs;
    this.phase = "end";
    this.#askedToEndAtMs = performance.now();
    this.channel.send({ say: "end", rehearsedMs, http, reversibleVersion: rehearsal.reversibleVersion });
  }

  /** Whether the old process has let go of the node, and is going to take it back if this one fails. */
  get isWanted(): boolean {
    return this.phase === "ended" && this.channel.isOpen;
  }

  /** Says "begun", and later "serving" if the old process waits for that. */
  begun(http: HttpAddresses, node: RequestTaker): void {
    this.#node = node;
    if (this.phase === "ended") this.handOverMs = performance.now() - this.#askedToEndAtMs;
    this.phase = "begun";
    this.takenOver.push(wallMs());
    const serving = this.offer.hasServer ? node.server?.serving(this.offer.hasRequestHandler) : undefined;
    this.channel.send({ say: "begun", http, takesRequests: true, saysServing: serving !== undefined, reports: true });
    void serving?.then(() => this.channel.send({ say: "serving" }));
  }

  /** Answers a request that came to the old process, where its client may still be waiting. */
  answer(request: number, outcome: Outcome<unknown>): void {
    this.channel.sendLazily(() => answerMessage(request, outcome));
  }

  /** If this process has begun, the old one first gets the answers that are ready. */
  async close(): Promise<void> {
    if (this.#node === undefined) return this.channel.close();
    if (this.#node.hasEndedCleanly) this.channel.send({ say: "leaving" });
    await this.channel.end();
  }
}
