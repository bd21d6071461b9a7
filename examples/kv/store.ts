/** What each node of the store runs. */
import { app } from "maceken";
import { Chord, Dht, foundersOf } from "maceken/services";

export const nodes = Array.from({ length: 8 }, (_, at) => `node-${at}`);
const founders = foundersOf(nodes);

// `fair: false` keeps one order for all services of the node, as in the published measurements.
export default app({ version: 1, fair: false })
  .service("overlay", () => new Chord({ founders }))
  .service("store", ({ overlay }) => new Dht(overlay, { partitions: 64 }));
