/**
 * The base class of the nodes of all overlays. It handles services above them, messages that are forwarded from node to
 * node, questions to other nodes, and finding out which nodes are gone for good. Each overlay (chord.ts, pastry.ts)
 * decides where a message goes next, and how nodes keep their places.
 *
 * A durable node that crashes and restarts is only slow. Failure detection is for a node that never comes back. A node
 * is gone when it says so itself (`depart`), when it is declared gone, when MaceKen has given it up (MK_PEER_LOST,
 * after `maceken peers forget`), or when it has not answered a question for `goneAfterMs`. The last may be wrong: a
 * node that was only away gets its place back by itself.
 */
import { MaceKenError, ref, Rejection, Service, type Messages, type Outcome, type Reply, type Timer } from "maceken";
import type { FailureUser } from "../failure/failure-detector.ts";
import { keyOf, type Key } from "./key.ts";
import type { Found, Overlay, OverlayApi, OverlayUser, Place, Stage } from "./overlay.ts";
import { placeOf } from "./overlay.ts";

/** A question to another node that has not been answered yet. */
interface Question {
  readonly kind: string;
  readonly place: Place;
  /** A method of the other node's overlay. */
  readonly method: string;
  readonly args: readonly unknown[];
  /** The timeout after which the other node is believed to be gone. */
  silence: Timer | null;
  isOver: boolean;
}

/** Where a message goes next. */
export interface Hop<Api> {
  readonly place: Place<Api>;
  readonly stage: Stage;
}

/** The limit for a route. It is far more than any ring of nodes with good tables needs. */
const maxHops = 200;
/** A node that could not join tries again after this time. */
const rejoinMs = 5_000;
/** If too many messages wait for a node to take another question, the question is asked after this time. */
const askAgainMs = 5_000;

export type Phase = "outside" | "joining" | "member" | "departed";

/**
 * Defers messages until this node is a member. A node that has departed takes them as well: it passes them on, or
 * replies that it has departed.
 */
export const whenMember = {
  from: "peers",
  guard: ({ phase }: { phase: Phase }) => phase === "member" || phase === "departed",
  otherwise: "defer",
} as const;

export abstract class OverlayNode<Api extends OverlayApi> extends Service implements Overlay, OverlayApi, FailureUser {
  static readonly messages: Messages<OverlayNode<OverlayApi>, OverlayApi> = {
    join: true,
    depart: true,
    carry: whenMember,
    inquire: whenMember,
  };
  readonly own: Place<Api>;
  phase: Phase = "outside";
  readonly #users = new Map<string, OverlayUser>();
  readonly #goneAfterMs: number;

  constructor(goneAfterMs: number) {
    super();
    const [node, service] = ref(this).address.split("/") as [string, string];
    this.own = placeOf<Api>(node, service);
    this.#goneAfterMs = goneAfterMs;
  }

  get isMember(): boolean {
    return this.phase === "member";
  }

  protected placeOf(node: string): Place<Api> {
    return placeOf<Api>(node, this.own.ref.address.split("/")[1]!);
  }

  // ---- decisions of each overlay

  /** Undefined means that the message has arrived. A node that has departed passes everything on. */
  protected abstract nextHop(key: Key, stage: Stage): Hop<Api> | undefined;
  /** Begins to join. Calls `joined` at the end, or `failedToJoin`. */
  protected abstract enter(known: Place<Api>): void;
  /** Starts the periodic work of a member. */
  protected abstract begin(): void;
  /**
   * Called with the answer to a question, or with undefined if there is none because the other node is not a member, or
   * is gone.
   */
  protected abstract answered(kind: string, place: Place<Api>, answer: unknown): void;
  /** The node with this key must not be used any more. */
  protected abstract forget(key: Key): void;
  /**
   * Like `answered`, but the answer is from a node that was believed to be gone. For overlays in which such a node
   * would not get its place back by itself.
   */
  protected answeredLate(_kind: string, _place: Place<Api>, _answer: unknown) {}
  abstract isResponsible(key: Key): boolean;
  abstract replicas(key: Key, count: number): readonly Place<Api>[];

  // ---- joining and departing

  join(known: string) {
    if (this.phase !== "outside")
      throw new Rejection(`${this.own.ref.address} is not outside, it is ${this.phase}`, { code: "NOT_OUTSIDE" });
    this.#tryToJoin(known);
  }

  /** The member through which this node tries to join. */
  #known = "";

  #tryToJoin(known: string) {
    this.phase = "joining";
    this.#known = known;
    this.enter(this.placeOf(known));
  }

  protected failedToJoin() {
    this.turn.schedule(this.#tryAgain, rejoinMs);
  }

  /** In the meantime this node may have departed, or a late answer may have let it in. */
  #tryAgain() {
    if (this.phase === "joining") this.#tryToJoin(this.#known);
  }

  /** Called when this node has got a place. */
  protected joined() {
    this.phase = "member";
    this.begin();
    this.changed();
  }

  depart() {
    this.phase = "departed";
    this.changed();
  }

  declareGone(key: Key) {
    this.forget(key);
  }

  /** Called by a failure detector with which this overlay is registered. */
  onGone(node: string) {
    this.declareGone(keyOf(node));
  }

  /** Throws a Rejection for the caller if this node has no place. */
  protected demandMember() {
    if (this.phase !== "member")
      throw new Rejection(`${this.own.ref.address} is ${this.phase}`, {
        code: this.phase === "departed" ? "DEPARTED" : "NOT_A_MEMBER",
      });
  }

  // ---- questions to other nodes

  /** Questions that end after `goneAfterMs` without an answer. */
  readonly #questions = new Set<Question>();

  /** Calls `method` of the other node. `answered` gets the answer, in a separate turn. */
  protected question(kind: string, place: Place<Api>, method: keyof Api & string, ...args: readonly unknown[]) {
    const question: Question = { kind, place, method, args, silence: null, isOver: false };
    this.#listen(question);
    this.#ask(question);
  }

  /** Starts the timeout of a question. */
  #listen(question: Question) {
    if (!Number.isFinite(this.#goneAfterMs)) return;
    question.silence = this.turn.schedule(this.#onSilence, this.#goneAfterMs, question);
    this.#questions.add(question);
  }

  #ask(question: Question) {
    if (question.isOver) return;
    const { place, method, args } = question;
    try {
      this.turn.when(
        (place.ref as unknown as Record<string, (...args: readonly unknown[]) => Reply<unknown>>)[method]!(...args),
        this.#onAnswer,
        question,
      );
    } catch (error) {
      if (!(error instanceof MaceKenError && error.code === "MK_OUTBOX_FULL")) throw error;
      this.turn.schedule(this.#ask, askAgainMs, question);
    }
  }

  /** Restarts the timeout of each question, because this node could not receive answers while it was down. */
  restarted() {
    for (const question of this.#questions) {
      question.silence?.cancel();
      this.#listen(question);
    }
  }

  #end(question: Question) {
    question.isOver = true;
    question.silence?.cancel();
    this.#questions.delete(question);
  }

  #onAnswer(outcome: Outcome<unknown>, question: Question) {
    if (this.phase === "departed") return;
    if (question.isOver) {
      if (outcome.ok) this.answeredLate(question.kind, question.place as Place<Api>, outcome.value);
      return;
    }
    this.#end(question);
    if (!outcome.ok) this.forget(question.place.key);
    this.answered(question.kind, question.place as Place<Api>, outcome.ok ? outcome.value : undefined);
  }

  #onSilence(question: Question) {
    if (question.isOver || this.phase === "departed") return;
    this.#end(question);
    this.turn.log.warn("taken for gone, because it was silent for too long", { node: question.place.ref.address });
    this.forget(question.place.key);
    this.answered(question.kind, question.place as Place<Api>, undefined);
  }

  // ---- services above

  register(name: string, user: OverlayUser) {
    if (this.#users.has(name))
      throw new Rejection(`two services above the overlay are called ${name}`, { code: "NAME_TAKEN" });
    this.#users.set(name, user);
  }

  protected changed() {
    for (const user of this.#users.values()) user.neighboursChanged?.();
  }

  route(user: string, key: Key, message: unknown) {
    ref<OverlayNode<OverlayApi>>(this).carry(user, key, message, this.own, 0, "ahead");
  }

  ask(user: string, key: Key, message: unknown): Reply<unknown> {
    return ref<OverlayNode<OverlayApi>>(this).inquire(user, key, message, this.own, 0, "ahead");
  }

  lookup(key: Key): Reply<Found> {
    return this.ask("", key, null) as Reply<Found>;
  }

  carry(user: string, key: Key, message: unknown, from: Place, hops: number, stage: Stage) {
    const next = this.#next(key, hops, stage);
    if (next === undefined) this.#deliver(user, key, message, from, hops);
    else if (this.#passes(user, key, message, next.place, hops))
      next.place.ref.carry(user, key, message, from, hops + 1, next.stage);
  }

  /** The answer goes back along the route that the question took. */
  inquire(user: string, key: Key, message: unknown, from: Place, hops: number, stage: Stage): unknown {
    const next = this.#next(key, hops, stage);
    if (next === undefined) return this.#deliver(user, key, message, from, hops);
    if (!this.#passes(user, key, message, next.place, hops)) return undefined;
    return next.place.ref.inquire(user, key, message, from, hops + 1, next.stage);
  }

  #next(key: Key, hops: number, stage: Stage): Hop<OverlayApi> | undefined {
    if (hops > maxHops) throw new Rejection(`more than ${maxHops} hops to ${key}`, { code: "TOO_MANY_HOPS" });
    return this.nextHop(key, stage) as Hop<OverlayApi> | undefined;
  }

  /** Asks the service above whether the message may be forwarded. The sender's own service is not asked. */
  #passes(user: string, key: Key, message: unknown, next: Place, hops: number): boolean {
    return hops === 0 || this.#users.get(user)?.forward?.(key, message, next) !== false;
  }

  #deliver(user: string, key: Key, message: unknown, from: Place, hops: number): unknown {
    // A lookup is a message without a service above.
    if (user === "") return { owner: this.own, hops } satisfies Found;
    const above = this.#users.get(user);
    if (above === undefined)
      throw new Rejection(`${this.own.ref.address} has no service ${JSON.stringify(user)} above it`, {
        code: "NO_SUCH_USER",
      });
    return above.deliver(key, message, { from, hops });
  }
}
