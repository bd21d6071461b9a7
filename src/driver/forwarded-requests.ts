/**
 * Request forwarding between the parts (shards) of a node. A request from outside may arrive at any part. This file
 * forwards it to the part that has its service, over the connection that the two have anyway, and brings the answer
 * back. Only that part runs a turn and checks the request's idempotency key, so a request runs at most once (K10) as in
 * one process, and nothing here is stored.
 *
 * When a connection ends, requests with a key and reads are sent again. Other requests must not run twice: they fail,
 * unless the other part has stopped cleanly and has said which ones it took. For that reason nothing is sent to a part
 * that is suspected of hanging (part-contact.ts): requests wait here, for it or for the process that replaces it.
 */
import { MaceKenError, releaseTooOld } from "../base/error.ts";
import { indexOfPart, maxParts, nameOfPart, type NodePart } from "../base/part.ts";
import type { Outcome } from "../base/rejection.ts";
import { DecodeError, ExcessError, Reader } from "../codec/reader.ts";
import { Writer } from "../codec/writer.ts";
import {
  type EffectPause,
  type ExternalRequest,
  type RateEvent,
  type RateMessage,
  backpressureOutcome,
} from "../kernel/contract/kernel-input.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../kernel/kernel.ts";
import { forwardedFrame } from "../protocol/frame.ts";
import { LiveRead } from "../turn/state/live-reads.ts";
import { unreadable } from "../turn/state/payload.ts";
import { PartContact, readProcess, writeProcess } from "./parts/part-contact.ts";
import {
  beginFrame,
  endFrame,
  type OutsideRequest,
  forwardedKinds,
  readOutcome,
  readRateMessage,
  readRequest,
  writeOutcome,
  writeRateFrame,
  writeRequest,
  writeTurnTime,
} from "./parts/forwarded-frames.ts";
import { ForwardedWatches } from "./parts/forwarded-watches.ts";
import type { PartPorts, Scheduled, Scheduler } from "./ports.ts";

/** The timeout after which requests stop waiting for a part that is away. */
const absentPartTimeoutMs = 10_000;

const absentPartAdvice = {
  remedy:
    "Try again after a moment. If it persists, `maceken status` shows what is wrong with that part, and what to do.",
};

/** The numbers of a part's own requests stay below this, so that its index fits beside them. */
export const maxRequestNumber = 2 ** 53 / maxParts;

export interface ForwardingPorts extends PartPorts {
  readonly kernel: Kernel;
  readonly scheduler: Scheduler;
  write(connection: number, bytes: Uint8Array): void;
  close(connection: number): void;
  /**
   * Called when another part has forwarded a request to this one. The request's number is negative, and its outcome
   * goes to `answer`.
   */
  take(request: ExternalRequest): void;
  /** Called with the outcome of a request that this part has forwarded. */
  answered(request: number, outcome: Outcome<unknown>): void;
  /** Called when live queries of this part have been notified. */
  changed(): void;
  /** Called when another part has announced a pause. */
  throttled(pause: EffectPause): void;
  /** Called when a connection has opened or closed, or has brought a message about a granted rate. */
  rate(event: RateEvent): void;
  /** Called when `flush` has something to write. */
  wantsFlush(): void;
  onNote(note: Note): void;
}

/** A forwarded request, or an operator's command as a string. */
type Asked = OutsideRequest | string;

interface Waiting {
  readonly asked: Asked;
  /** The request's position among those sent on the present connection, from 1; or `unsent`, or `stored`. */
  sequence: number;
}

const unsent = 0;
/** An earlier process of the other part has taken the request, and a later one answers it. */
const stored = -1;

type Answer = readonly [number, Outcome<unknown>];

/** The state of forwarding between this part and another one, which outlasts their connections. */
interface Link {
  readonly index: number;
  readonly contact: PartContact;
  /** This part's requests, by number. */
  readonly waiting: Map<number, Waiting>;
  /** Answers for which there was no connection. */
  answers: Answer[];
  /**
   * The last turn of the other part's process that stopped cleanly. Requests that it had not answered wait in its
   * stored state.
   */
  leftAtTurn: number;
  line: Line | undefined;
  awaySinceMs: number;
  absenceTimer: Scheduled | undefined;
  readonly watches: ForwardedWatches;
  /**
   * The secret with which the other part signs the tickets of live queries. It is empty until the part has connected.
   */
  ticketSecret: string;
}

/** One connection to another part. */
interface Line {
  readonly link: Link;
  readonly connection: number;
  readonly output: Writer;
  /** The phase that the other part has announced. */
  phase: "greeting" | "ready" | "leaving" | "left";
  /**
   * Whether this part takes requests from the connection. While it is "closing", requests may still arrive that the other
   * part sent before it heard `leaving`. That part will send them again.
   */
  intake: "open" | "closing" | "closed";
  /** Whether the other part has said that it confirms `leaving`, as all releases from 0.5.0 on do. */
  confirmsLeaving: boolean;
  /** How many requests and commands this part has sent on the connection, and how many it has received from it. */
  sent: number;
  received: number;
  /** The answers of the last write, and all since the other part began to leave: its process may end before it reads them. */
  answers: Answer[];
}

export class ForwardedRequests {
  /** How many requests of this part wait for other parts. */
  size = 0;
  /** Whether this process has told the other parts that it takes no more requests. */
  isLeaving = false;
  readonly #part: NodePart;
  readonly #ports: ForwardingPorts;
  readonly #links: readonly Link[];
  readonly #lines = new Map<number, Line>();
  /** The last turn of the process before this one. */
  readonly #recoveredTurn: number;

  constructor(part: NodePart, ports: ForwardingPorts) {
    this.#part = part;
    this.#ports = ports;
    this.#recoveredTurn = ports.kernel.view.durable;
    this.#links = Array.from({ length: part.count }, (_, index) => ({
      index,
      contact: new PartContact(),
      waiting: new Map(),
      answers: [],
      leftAtTurn: 0,
      line: undefined,
      awaySinceMs: ports.scheduler.nowMs(),
      absenceTimer: undefined,
      watches: new ForwardedWatches((kind, number) => {
        const { line } = this.#links[index]!;
        if (line !== undefined) this.#sendControl(line, kind, number);
      }),
      ticketSecret: "",
    }));
  }

  /** Like `size`, without the commands of operators. */
  get requestCount(): number {
    let count = 0;
    for (const { waiting } of this.#links)
      for (const { asked } of waiting.values()) if (typeof asked !== "string") count++;
    return count;
  }

  /** Whether another part has not answered a request of this one that could not be sent again. */
  get awaitsAnswer(): boolean {
    const isAtRisk = ({ asked, sequence }: Waiting): boolean =>
      sequence !== unsent && (typeof asked === "string" || !mayRepeat(asked));
    return this.#links.some(({ waiting }) => [...waiting.values()].some(isAtRisk));
  }

  /** For how long the part has not taken requests; undefined if it does. */
  awayMs(index: number): number | undefined {
    const { line, awaySinceMs } = this.#links[index]!;
    return line?.phase === "ready" ? undefined : this.#ports.scheduler.nowMs() - awaySinceMs;
  }

  contactWith(index: number): PartContact {
    return this.#links[index]!.contact;
  }

  /** Whether `peer` is a part of this node whose connection the failure detector has not found silent. */
  hears(peer: string): boolean {
    const index = indexOfPart(this.#part, peer);
    return index !== undefined && this.contactWith(index).state !== "silent";
  }

  /** Returns the secret with which the part signs tickets, or an empty string if it is not known. */
  ticketSecretOf(index: number): string {
    return this.#links[index]?.ticketSecret ?? "";
  }

  // ---- this part asks

  /** The part that has the service that a caller asks for; undefined if that is this one. */
  otherPartOf(asked: string): number | undefined {
    const { app } = this.#ports.kernel.view.options;
    const name = app.nameOf(asked);
    const index = name === undefined ? undefined : app.partOf(name, this.#part.count);
    return index === this.#part.index ? undefined : index;
  }

  /** Forwards a request or a command to the part `index`, or keeps it until that part is ready. */
  pass(index: number, number: number, asked: Asked): void {
    const link = this.#links[index]!;
    const waiting: Waiting = { asked, sequence: unsent };
    link.waiting.set(number, waiting);
    this.size++;
    if (typeof asked !== "string" && asked.mustRead instanceof LiveRead) link.watches.ask(number, asked.mustRead);
    const { maxWaitingRequests } = this.#ports.kernel.view.limits;
    // Each part keeps its share, so that the requests for one that hangs do not crowd out those for the others.
    if (this.size > maxWaitingRequests && link.waiting.size > maxWaitingRequests / this.#part.count)
      this.#refuse(link, number, asked, `${link.waiting.size - 1} requests wait for ${this.#nameOf(link)}`);
    else if (link.line?.phase !== "ready") this.#watchAbsence(link);
    else if (!link.contact.isSuspected) this.#send(link.line, number, waiting);
  }

  #send(line: Line, number: number, waiting: Waiting): void {
    const { output } = line;
    const { asked } = waiting;
    const at = beginFrame(output, typeof asked === "string" ? forwardedKinds.command : forwardedKinds.request, number);
    try {
      if (typeof asked === "string") output.string(asked);
      else writeRequest(output, asked, this.#ports.kernel.view.options.app);
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      output.truncate(at);
      return this.#settle(line.link, number, { ok: false, error });
    }
    endFrame(output, at);
    waiting.sequence = ++line.sent;
    this.#ports.wantsFlush();
  }

  /**
   * Delivers an outcome. The request may be one of an earlier process of this part, whose client may still wait there.
   */
  #settle(link: Link, number: number, outcome: Outcome<unknown>): void {
    if (link.waiting.delete(number)) this.size--;
    this.#ports.answered(number, outcome);
  }

  #refuse(link: Link, number: number, asked: Asked, why: string, advice?: typeof absentPartAdvice): void {
    this.#settle(link, number, backpressureOutcome(typeof asked === "string" ? {} : asked, why, advice));
  }

  #nameOf({ index }: Link): string {
    return `${nameOfPart(this.#part.node, index)} (part ${index} of ${this.#part.node})`;
  }

  /** Fails a request that was sent and may have run, because its answer will not come. */
  #lose(link: Link, number: number): void {
    const cause = this.#ports.causeOfAbsence?.(link.index);
    const what = cause === undefined ? "went away before it answered" : `${cause}, and has not answered`;
    const error = new MaceKenError("MK_CLIENT_STOPPED", `${this.#nameOf(link)} ${what}`, {
      remedy: "The request may have run. Send requests with an Idempotency-Key: they survive this.",
    });
    this.#settle(link, number, { ok: false, error });
  }

  #watchAbsence(link: Link): void {
    if (link.absenceTimer !== undefined || link.waiting.size + link.answers.length === 0) return;
    const { scheduler } = this.#ports;
    const leftMs = link.awaySinceMs + absentPartTimeoutMs - scheduler.nowMs();
    const giveUp = (): void => {
      link.absenceTimer = undefined;
      link.answers = [];
      this.#giveUp(link, `${this.#nameOf(link)} ${this.#ports.causeOfAbsence?.(link.index) ?? "is away"}`);
    };
    if (leftMs > 0) link.absenceTimer = scheduler.after(leftMs, giveUp);
    else giveUp();
  }

  #giveUp(link: Link, why: string): void {
    for (const [number, { asked, sequence }] of link.waiting)
      if (sequence === unsent) this.#refuse(link, number, asked, why, absentPartAdvice);
      else this.#lose(link, number);
  }

  // ---- this part is asked

  /**
   * Sends the outcome of a request back to the part that forwarded it. `number` is the one given to `take`. The outcome
   * must be durable.
   */
  answer(number: number, outcome: Outcome<unknown>): void {
    const index = -number % maxParts;
    const link = this.#links[index];
    // The node has been divided since it stored the request.
    if (link === undefined || index === this.#part.index) return;
    const own = (-number - index) / maxParts;
    if (link.line !== undefined && link.line.phase !== "greeting") return this.#sendAnswer(link.line, own, outcome);
    link.answers.push([own, outcome]);
    this.#watchAbsence(link);
  }

  #sendAnswer(line: Line, number: number, outcome: Outcome<unknown>): void {
    const { output } = line;
    if (line.phase === "ready" && output.length === 0) line.answers = [];
    line.answers.push([number, outcome]);
    writeTurnTime(output, number, line.link.watches.takeTurnMs(number));
    const at = beginFrame(output, forwardedKinds.answer, number);
    writeOutcome(output, outcome);
    endFrame(output, at);
    this.#ports.wantsFlush();
  }

  #take(line: Line, number: number, reader: Reader): void {
    const { link } = line;
    const { kernel, acceptsJson } = this.#ports;
    const { app } = kernel.view.options;
    const ownNumber = -(number * maxParts + link.index);
    const { request, isAmbiguous } = readRequest(reader, ownNumber, acceptsJson, app);
    // The other part runs a version of the app with other named services or kinds.
    if (isAmbiguous || this.otherPartOf(request.service) !== undefined)
      return this.#sendAnswer(line, number, backpressureOutcome(request, "the parts of the node are being upgraded"));
    if (request.mustRead instanceof LiveRead) link.watches.serve(number, request.mustRead);
    this.#ports.take(request);
  }

  /** Called when turns have become durable. Tells the other parts which of their live queries have to run again. */
  becameDurable(): void {
    for (const { watches } of this.#links) watches.sendChanges();
  }

  // ---- connections

  opened(connection: number, index: number): void {
    const link = this.#links[index]!;
    if (link.line !== undefined) this.closed(link.line.connection);
    const line: Line = {
      link,
      connection,
      output: new Writer(4096),
      phase: "greeting",
      intake: "closed",
      confirmsLeaving: false,
      sent: 0,
      received: 0,
      answers: [],
    };
    link.line = line;
    this.#lines.set(connection, line);
    this.#sendControl(line, forwardedKinds.confirmsLeaving);
    for (const pause of this.#ports.kernel.view.effects.pauses()) this.#sendPause(line, pause);
    this.#openIntake(line);
    this.#reportRate(line, "opened");
  }

  sendRate(connection: number, message: RateMessage): void {
    const line = this.#lines.get(connection);
    if (line === undefined) return;
    writeRateFrame(line.output, message);
    this.#ports.wantsFlush();
  }

  #reportRate({ link, connection }: Line, what: RateEvent["what"] | undefined): void {
    if (what !== undefined) this.#ports.rate({ part: link.index, connection, what });
  }

  /** Tells the parts that are connected about the pause of an effect. */
  announce(pause: EffectPause): void {
    for (const line of this.#lines.values()) this.#sendPause(line, pause);
  }

  #sendPause(line: Line, { name, lane = "", afterMs }: EffectPause): void {
    this.#sendControl(line, forwardedKinds.throttled, afterMs, (output) => {
      output.string(name);
      output.string(lane);
    });
  }

  /** Tells the other part that this one takes requests, unless this one is leaving or still has to ignore some. */
  #openIntake(line: Line): void {
    if (this.isLeaving || line.intake !== "closed") return;
    line.intake = "open";
    // The other part asks all its live queries again when it hears `ready`.
    line.link.watches.stopServing();
    this.#sendControl(line, forwardedKinds.ready, this.#recoveredTurn, (output) => {
      output.string(this.#ports.ticketSecret?.() ?? "");
      if (this.#ports.process !== undefined) writeProcess(output, this.#ports.process);
    });
  }

  closed(connection: number): void {
    const line = this.#lines.get(connection);
    if (line === undefined) return;
    const { link, phase } = line;
    this.#lines.delete(connection);
    link.line = undefined;
    link.watches.stopServing();
    if (phase !== "greeting") this.#recoverFromLoss(line);
    this.#reportRate(line, "closed");
  }

  /** Decides what becomes of the requests and answers that were under way on a connection that has closed. */
  #recoverFromLoss(line: Line): void {
    const { link, phase } = line;
    link.contact.state = phase === "ready" ? "away" : "left";
    if (phase === "ready") link.awaySinceMs = this.#ports.scheduler.nowMs();
    else link.answers = link.answers.concat(line.answers);
    for (const [number, waiting] of link.waiting) {
      const { asked, sequence } = waiting;
      if (sequence === unsent) continue;
      if (typeof asked === "string") this.#lose(link, number);
      else if (mayRepeat(asked)) waiting.sequence = unsent;
      else if (phase === "left") waiting.sequence = stored;
      else this.#lose(link, number);
    }
    this.#watchAbsence(link);
  }

  /** Handles the frames of a connection that belong to forwarding, and returns the others. */
  others(connection: number, frames: readonly Uint8Array[]): readonly Uint8Array[] {
    const line = this.#lines.get(connection);
    if (line === undefined) return frames;
    line.link.contact.isHeard = true;
    if (!frames.some(isForwarded)) return frames;
    for (const frame of frames) if (isForwarded(frame)) this.hear(connection, frame);
    return frames.filter((frame) => !isForwarded(frame));
  }

  /** Handles one frame that belongs to forwarding. */
  hear(connection: number, frame: Uint8Array): void {
    const line = this.#lines.get(connection);
    if (line === undefined) return;
    try {
      const reader = new Reader(frame, 1);
      this.#onFrame(line, reader.u8(), reader.uint(), reader);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#ports.close(connection);
    }
  }

  #onFrame(line: Line, kind: number, number: number, reader: Reader): void {
    const { link } = line;
    switch (kind) {
      case forwardedKinds.ready:
        if (!line.confirmsLeaving) return this.#refuseRelease(line);
        link.ticketSecret = reader.string();
        link.contact.met(readProcess(reader));
        return this.#ready(line, number);
      case forwardedKinds.heartbeat:
        return this.#heartbeat(line, number, reader);
      case forwardedKinds.request:
      case forwardedKinds.command:
        line.received++;
        if (line.intake !== "open") return;
        if (kind === forwardedKinds.command) return this.#command(line, number, reader.string());
        return orUnreadable(
          () => this.#take(line, number, reader),
          (error) => this.#sendAnswer(line, number, { ok: false, error: unreadable("the request", error) }),
        );
      case forwardedKinds.answer:
        return orUnreadable(
          () => this.#settle(link, number, readOutcome(reader)),
          (error) => this.#settle(link, number, { ok: false, error: unreadable("the answer", error) }),
        );
      case forwardedKinds.took:
        return noteTurnTime(link.waiting.get(number)?.asked, reader.uint());
      case forwardedKinds.changed:
        link.watches.heardChange(number);
        return this.#ports.changed();
      case forwardedKinds.throttled:
        return this.#ports.throttled({ name: reader.string(), lane: reader.string() || undefined, afterMs: number });
      case forwardedKinds.rate:
        return this.#reportRate(line, readRateMessage(reader, number));
      case forwardedKinds.unwatch:
        return link.watches.heardUnwatch(number);
      case forwardedKinds.leaving:
        line.phase = "leaving";
        link.contact.state = "left";
        link.awaySinceMs = this.#ports.scheduler.nowMs();
        for (const waiting of link.waiting.values()) if (waiting.sequence > number) waiting.sequence = unsent;
        this.#sendControl(line, forwardedKinds.leavingConfirmed);
        return this.#watchAbsence(link);
      case forwardedKinds.confirmsLeaving:
        line.confirmsLeaving = true;
        return;
      case forwardedKinds.leavingConfirmed:
        if (line.intake === "closing") line.intake = "closed";
        return this.#openIntake(line);
      case forwardedKinds.left:
        line.phase = "left";
        link.leftAtTurn = number;
    }
  }

  /** The line stays in its greeting, and the other part hears that this one takes no requests. So each counts the other as away. */
  #refuseRelease(line: Line): void {
    const { code, message, remedy } = releaseTooOld(this.#nameOf(line.link), "no requests are forwarded to or from it");
    this.#ports.onNote({ level: "error", code, message, fields: { remedy } });
    line.intake = "closing";
    this.#sendControl(line, forwardedKinds.leaving, line.received);
  }

  #ready(line: Line, recoveredTurn: number): void {
    const { link } = line;
    line.phase = "ready";
    this.#ports.scheduler.cancel(link.absenceTimer);
    link.absenceTimer = undefined;
    for (const [number, outcome] of link.answers.splice(0)) this.#sendAnswer(line, number, outcome);
    for (const [number, waiting] of [...link.waiting])
      if (waiting.sequence === unsent) this.#send(line, number, waiting);
      // A process in between, which this part has not met, may have had the answer.
      else if (waiting.sequence === stored && recoveredTurn > link.leftAtTurn) this.#lose(link, number);
    link.watches.heardChange();
    this.#ports.changed();
  }

  #command(line: Line, number: number, text: string): void {
    const answer = (outcome: Outcome<unknown>): void => {
      if (line.link.line === line) this.#sendAnswer(line, number, outcome);
    };
    if (this.#ports.command !== undefined) this.#ports.command(text, answer);
    else answer(backpressureOutcome({}, "this part takes no commands"));
  }

  #sendControl({ output }: Line, kind: number, number = 0, writeRest?: (output: Writer) => void): void {
    const at = beginFrame(output, kind, number);
    writeRest?.(output);
    endFrame(output, at);
    this.#ports.wantsFlush();
  }

  /** Sends the buffered frames, in one write for each part. */
  flush(): void {
    for (const { connection, output } of this.#lines.values()) {
      if (output.length === 0) continue;
      this.#ports.write(connection, output.copy());
      output.reset();
    }
  }

  // ---- heartbeats

  /** Runs the failure detector for each part, and sends each a heartbeat. Call it periodically. */
  checkContacts(): void {
    const { node, index: own } = this.#part;
    const others = this.#links.toSpliced(own, 1);
    for (const { index, contact, line } of others) {
      const wasSuspected = contact.isSuspected;
      contact.check(line?.phase === "ready", this.#ports.kernel.view.peers.isPaused(nameOfPart(node, index)));
      if (wasSuspected && !contact.isSuspected) this.#sendHeld(line!);
    }
    const suspects = others.filter(({ contact }) => contact.isSuspected);
    for (const { contact, line } of others) {
      if (line?.phase !== "ready") continue;
      const at = beginFrame(line.output, forwardedKinds.heartbeat, contact.silentChecks);
      for (const { index } of suspects) line.output.uint(index);
      endFrame(line.output, at);
    }
    this.flush();
  }

  #heartbeat(line: Line, silentChecks: number, reader: Reader): void {
    if (line.phase !== "ready") return;
    const { contact } = line.link;
    const suspects: number[] = [];
    while (reader.remaining > 0) suspects.push(reader.uint());
    const wasSuspected = contact.isSuspected;
    contact.suspects = suspects;
    contact.heardHeartbeat(silentChecks);
    if (wasSuspected && !contact.isSuspected) this.#sendHeld(line);
  }

  /** Sends the requests that have waited while the part was suspected. */
  #sendHeld(line: Line): void {
    for (const [number, waiting] of [...line.link.waiting])
      if (waiting.sequence === unsent) this.#send(line, number, waiting);
  }

  // ---- the end

  /** Tells the other parts to keep further requests for the next process of this part. */
  leave(): void {
    if (this.isLeaving) return;
    this.isLeaving = true;
    for (const line of this.#lines.values()) {
      if (line.intake !== "open") continue;
      line.intake = "closing";
      this.#sendControl(line, forwardedKinds.leaving, line.received);
    }
    this.flush();
  }

  /**
   * Tells the other parts that this process is drained. Call it when all accepted requests have had their turns, and
   * all answers are sent.
   */
  left(): void {
    const { executed } = this.#ports.kernel.view;
    if (this.isLeaving) for (const line of this.#lines.values()) this.#sendControl(line, forwardedKinds.left, executed);
    this.flush();
  }

  /**
   * Cancels `leave`, so that the other parts resend the requests that this process has ignored. The connections stay
   * open, because closing one fails the requests on it that cannot be repeated.
   */
  stay(): void {
    if (!this.isLeaving) return;
    this.isLeaving = false;
    for (const line of this.#lines.values()) this.#openIntake(line);
  }

  /**
   * Removes the requests that the next process can send, and returns them with their numbers: those that no part has taken,
   * and those that may be repeated. The answer to one of these is lost if the other part moves at the same time.
   */
  takeSendable(): [number, OutsideRequest][] {
    const taken: [number, OutsideRequest][] = [];
    for (const link of this.#links)
      for (const [number, { asked, sequence }] of link.waiting) {
        if (typeof asked === "string" || (sequence !== unsent && !mayRepeat(asked))) continue;
        link.waiting.delete(number);
        this.size--;
        taken.push([number, asked]);
      }
    return taken;
  }

  /** Ends forwarding for good. With `isContinued`, the next process gets the answers to what was sent. */
  stop(isContinued: boolean): void {
    this.flush();
    this.#lines.clear();
    for (const link of this.#links) {
      this.#ports.scheduler.cancel(link.absenceTimer);
      link.line = undefined;
      for (const [number, { asked, sequence }] of link.waiting)
        if (sequence === unsent) this.#refuse(link, number, asked, "the node is stopping");
        else if (!isContinued) this.#lose(link, number);
    }
  }
}

const isForwarded = (frame: Uint8Array): boolean => frame[0] === forwardedFrame;

function noteTurnTime(asked: Asked | undefined, turnMs: number): void {
  if (typeof asked === "object" && asked.mustRead instanceof LiveRead) asked.mustRead.turnMs = turnMs;
}

function mayRepeat({ key, session, mustRead }: OutsideRequest): boolean {
  return key !== undefined || session !== undefined || Boolean(mustRead);
}

/** A value that the program of this part cannot decode fails its request, and not the connection. */
function orUnreadable(read: () => void, refuse: (error: ExcessError) => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof ExcessError)) throw error;
    refuse(error);
  }
}
