/** A world in which two nodes call each other while they are restored, and the plans of restores for it. */
import { always, call, type PlannedFault, world } from "maceken/sim";
import { generator } from "../../lib/random.ts";
import { Order, Parcel, trade } from "./trade.ts";

const timedWays = ["awaits", "defers", "forwards", "final"] as const;
/** The first orders are placed before any backup, and their parcels arrive after the last restore. */
const longOrders = 4;
const longMs = 40_000;
const orders = 24;

export interface Trading {
  readonly parts?: number;
  /** Whether the long orders must be delivered. */
  readonly keepsLongOrders?: boolean;
  /** Leaves orders that wait for ever to the judge of the simulator. */
  readonly mayWait?: boolean;
}

export function trading({ parts, keepsLongOrders = false, mayWait = false }: Trading = {}) {
  const ids = Array.from({ length: orders }, (_, at) => `o${at}`);
  const place = (node: string, peer: string, at: number) =>
    call<typeof Order>(`${node}/orders`)(ids[at]!).place(
      peer,
      timedWays[at % 4],
      at < longOrders ? longMs : 1 + ((at * 379) % 2_500),
    );
  const clientsOf = (node: string, peer: string) => ({
    [`${node}-short`]: ids.slice(longOrders).map((_, at) => place(node, peer, longOrders + at)),
    [`${node}-long`]: ids.slice(0, longOrders).map((_, at) => place(node, peer, at)),
  });
  const all = <T>(view: any, kind: string, some = ids): T[] =>
    ["a", "b"].flatMap((node) => some.flatMap((id) => view.service(`${node}/${kind}`, id) ?? []));
  const statuses = (view: unknown, some = ids): string[] =>
    all<Order>(view, "orders", some).map(({ status }) => status);
  return world({
    nodes: { a: { app: trade(), parts }, b: { app: trade(), parts } },
    clients: { ...clientsOf("a", "b"), ...clientsOf("b", "a") },
    properties: [
      always(
        "no call gets the answer of another",
        (view) => !statuses(view).some((each) => each.startsWith("foreign")),
      ),
      always("no request runs twice", (view) =>
        all<Parcel>(view, "parcels").every(({ tokens }) => new Set(tokens).size === tokens.length),
      ),
      always("no order waits in the end", (view) => mayWait || !view.isQuiet || !statuses(view).includes("waiting")),
      always(
        "long orders go on",
        (view) => !keepsLongOrders || !statuses(view, ids.slice(0, longOrders)).includes("MK_PEER_LOST"),
      ),
    ],
  });
}

/** One to five restores of either node, whose backups are made from `fromMs` on. They overlap, so some go back to an abandoned line. */
export function restores(seed: number, fromMs: number): PlannedFault[] {
  const draw = generator(seed);
  return Array.from({ length: 1 + draw(5) }, () => ({
    kind: "restored backup",
    node: draw(2) === 0 ? "a" : "b",
    atMs: fromMs + draw(3_000),
    ageMs: [1 + draw(30), 1 + draw(2_500)][draw(2)]!,
  }));
}
