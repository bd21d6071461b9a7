/**
 * Has everybody on a ring finished? A token goes round and finds out: EWD 840 (Dijkstra, Feijen and van Gasteren), which is right only if messages
 * take no time, and EWD 998 (Safra), which also counts messages. Both are among the public TLA+ examples.
 */
import { always, sometimes, world, type WorldView } from "#maceken/check/check.js";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";

class Worker extends Service {
  static readonly messages: Messages<Worker> = { work: true, pass: true };
  /** How much there is to do; the rest may be given to another worker. */
  left: number;
  isBlack = false;
  /** Messages sent less messages received. */
  balance = 0;
  token: { readonly isBlack: boolean; readonly balance: number } | null = null;
  hasDetected = false;
  readonly at: number;
  readonly count: number;
  readonly counts: boolean;

  constructor(at: number, count: number, work: number, counts: boolean) {
    super();
    this.at = at;
    this.count = count;
    this.counts = counts;
    this.left = at === 1 ? work : 0;
    if (at === 0) this.token = { isBlack: true, balance: 0 };
  }
  born(): void {
    this.turn.every(this.go, "1 s");
  }
  work(much: number): void {
    this.left += much;
    this.balance--;
    // EWD 840 blackens the sender, EWD 998 the receiver.
    if (this.counts) this.isBlack = true;
  }
  pass(isBlack: boolean, balance: number): void {
    this.token = { isBlack, balance };
  }
  private go(): void {
    if (this.left > 0) return this.#work();
    const { token } = this;
    if (token === null || this.hasDetected) return;
    const isBlack = token.isBlack || this.isBlack;
    const balance = token.balance + this.balance;
    if (this.at === 0 && !isBlack && (!this.counts || balance === 0)) {
      this.hasDetected = true;
      return;
    }
    this.token = null;
    this.isBlack = false;
    const next = ref<Worker>(`w${(this.at + this.count - 1) % this.count}/worker`) as Ref<Worker>;
    // Each round begins with a new token.
    if (this.at === 0) next.pass(false, 0);
    else next.pass(isBlack, balance);
  }
  #work(): void {
    this.left--;
    const to = this.turn.choose([...Array(this.count).keys()]);
    if (to === this.at || this.left === 0) return;
    this.balance++;
    if (!this.counts && to > this.at) this.isBlack = true;
    (ref<Worker>(`w${to}/worker`) as Ref<Worker>).work(this.left);
    this.left = 0;
  }
}

const workers = (view: WorldView): readonly Worker[] => view.services<Worker>("worker");

export function termination(count: number, work: number, rule: "EWD 840" | "EWD 998") {
  return world({
    nodes: Object.fromEntries(
      Array.from({ length: count }, (_, at) => [
        `w${at}`,
        app({ version: 1 }).service("worker", () => new Worker(at, count, work, rule === "EWD 998")),
      ]),
    ),
    properties: [
      always(
        "who says that all have finished is right",
        (view) =>
          !workers(view)[0]!.hasDetected ||
          (workers(view).every(({ left }) => left === 0) && view.messages.every(({ method }) => method !== "work")),
      ),
      sometimes("it is found out", (view) => workers(view)[0]!.hasDetected),
    ],
  });
}
