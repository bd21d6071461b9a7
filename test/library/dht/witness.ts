/**
 * Writes one value after the other under one key and reads it, each time at a node of the client's choice, and notices an answer that no
 * register could give (linearizability: Herlihy and Wing, TOPLAS 1990). With one writer it is enough to know how many writes were over when
 * a read began, and how many had begun when it ended. Every second write removes.
 *
 * It speaks to the nodes as the origin of requests, without the way over the overlay: that is many turns, and other tests take it.
 */
import { ref, Service, type DurableEvent, type Messages, type Outcome } from "maceken";
import type { PartitionApi, Request } from "#maceken/library/dht/partition.js";

const valueOf = (version: number): number | undefined => (version % 2 === 0 ? undefined : version);

export class Witness extends Service {
  static readonly messages: Messages<Witness, Pick<Witness, "write" | "read">> = { write: true, read: true };
  #begun = 0;
  /** Of this version or a later one is what can be read from now on. */
  #seen = 0;
  wrong: string | null = null;

  /** Of several nodes, all are asked the same: who is not answered asks again. */
  write(nodes: string): DurableEvent<void> {
    const answer = this.turn.event<void>();
    const version = ++this.#begun;
    const value = valueOf(version);
    const request: Request = {
      kind: value === undefined ? "remove" : "put",
      key: "k",
      value,
      origin: "witness",
      number: version,
      oldest: version,
    };
    const open = { answer, version, isOver: false };
    for (const node of nodes) this.turn.when(ref<PartitionApi>(`${node}/dht`).serve(request), this.#onWritten, open);
    return answer;
  }

  #onWritten(
    outcome: Outcome<unknown>,
    open: { readonly answer: DurableEvent<void>; readonly version: number; isOver: boolean },
  ) {
    if (!outcome.ok) this.wrong = `write ${open.version}: ${outcome.error.message}`;
    if (open.isOver) return;
    open.isOver = true;
    this.#seen = Math.max(this.#seen, open.version);
    open.answer.resolve(undefined);
  }

  read(node: string): DurableEvent<void> {
    const answer = this.turn.event<void>();
    const request: Request = { kind: "get", key: "k", origin: "reader", number: 0, oldest: 0 };
    this.turn.when(ref<PartitionApi>(`${node}/dht`).serve(request), this.#onRead, this.#seen, answer);
    return answer;
  }

  #onRead(outcome: Outcome<unknown>, from: number, answer: DurableEvent<void>) {
    let version = from;
    while (version <= this.#begun && valueOf(version) !== outcome.value) version++;
    if (!outcome.ok) this.wrong = `read: ${outcome.error.message}`;
    else if (version > this.#begun) this.wrong = `read ${String(outcome.value)}, but write ${from} was over before`;
    else this.#seen = Math.max(this.#seen, version);
    answer.resolve(undefined);
  }
}
