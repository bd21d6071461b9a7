/** What each node of a store runs: the hash table of `maceken/services`, over the overlay of this folder. */
import { app } from "maceken";
import { Dht } from "maceken/services";
import { Rendezvous } from "./rendezvous.ts";

export default app({ version: 1 })
  .service("overlay", () => new Rendezvous(["ann", "ben", "cem"])) // the one line that says which overlay
  .service("table", ({ overlay }) => new Dht(overlay));
