/** What each node of the store runs. */
import { app } from "maceken";
import { Chord, Dht, foundersOf } from "maceken/services";

export const nodes = Array.from({ length: 8 }, (_, at) => `node-${at}`);
const founders = foundersOf(nodes);

export default app({ version: 1 })
  .service("overlay", () => new Chord({ founders }))
  .service("store", ({ overlay }) => new Dht(overlay, { partitions: 64 }));
