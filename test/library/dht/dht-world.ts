/** Worlds of the DHT for the model checker: nodes that learn of joins and departures in any order, and clients that write and read meanwhile. */
import { app } from "maceken";
import { always, call, world, type ClientCall } from "maceken/check";
import { Dht } from "maceken/services";
import { ToldOverlay } from "./told-overlay.ts";
import { Witness } from "./witness.ts";

export interface DhtWorldOptions {
  readonly nodes: string;
  /** Members from the beginning. */
  readonly founders: string;
  /** What nodes are told, one after the other: "x: xab" tells x that the members are now x, a and b. */
  readonly told: readonly (readonly string[])[];
  /** At which nodes, one after the other. "ab": at both, the same. */
  readonly writes: readonly string[];
  readonly reads: readonly string[];
  readonly replicas: number;
  readonly leaseMs?: number;
}

export function dhtWorld({ nodes, founders, told, writes, reads, replicas, leaseMs = 60_000 }: DhtWorldOptions) {
  const node = app({ version: 1 })
    .service("overlay", () => new ToldOverlay([...founders]))
    .service(
      "dht",
      ({ overlay }) => new Dht(overlay, { replicas, partitions: 1, leaseMs, retryMs: Number.POSITIVE_INFINITY }),
    );
  const learning = (each: string): ClientCall => {
    const [who, members] = each.split(": ") as [string, string];
    return call<ToldOverlay>(`${who}/overlay`).learn([...members]);
  };
  const clients: Record<string, ClientCall[]> = {
    writer: writes.map((each) => call<Witness>("witness/witness").write(each)),
    reader: reads.map((each) => call<Witness>("witness/witness").read(each)),
    ...Object.fromEntries(told.map((list, at) => [`tells ${at}`, list.map(learning)])),
  };
  return world({
    nodes: {
      ...Object.fromEntries([...nodes].map((name) => [name, node])),
      witness: app({ version: 1 }).service("witness", () => new Witness()),
    },
    clients,
    properties: [
      always(
        "every get returns the latest acknowledged put, or a concurrent one",
        (view) => view.service<Witness>("witness/witness")!.wrong ?? true,
      ),
      always(
        "nobody waits in the end",
        (view) =>
          !view.isQuiet ||
          ["writer", "reader"].every((client) => view.answers(client).length === clients[client]!.length),
      ),
    ],
  });
}
