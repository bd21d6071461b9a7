/**
 * Scribe over this overlay: ann reads the news and says some, while the group's root changes, because cem joins and has the highest rank for
 * it. `maceken check` looks at every order of it, `maceken simulate` adds faults.
 */
import { app, Service, type Messages } from "maceken";
import { always, call, leadsTo, world, type WorldView } from "maceken/check";
import { Scribe, type GroupMember } from "maceken/services";
import { Rendezvous } from "./rendezvous.ts";

class Reader extends Service implements GroupMember {
  static readonly messages: Messages<Reader, Pick<Reader, "read" | "say">> = { read: true, say: true };
  readonly scribe: Scribe;
  readonly heard: unknown[] = [];

  constructor(scribe: Scribe) {
    super();
    this.scribe = scribe;
  }
  read() {
    this.scribe.join("news", this);
  }
  say(text: string) {
    this.scribe.multicast("news", text);
  }
  onMulticast(_group: string, message: unknown) {
    this.heard.push(message);
  }
}

export function newsWorld(Kind: typeof Rendezvous = Rendezvous) {
  const node = app({ version: 1 })
    .service("overlay", () => new Kind(["ann"]))
    .service("scribe", ({ overlay }) => new Scribe({ overlay, periodMs: Infinity }))
    .service("reader", ({ scribe }) => new Reader(scribe));
  const ann = call<Reader>("ann/reader");
  const heard = (view: WorldView) => view.service<Reader>("ann/reader")?.heard.join() ?? "";
  return world({
    nodes: { ann: node, cem: node },
    clients: {
      operator: [call<Rendezvous>("cem/overlay").join("ann")],
      ann: [ann.read(), ann.say("sun"), ann.say("rain")],
    },
    properties: [
      always(
        "nothing is heard twice, or in another order",
        (view) => ["", "sun", "rain", "sun,rain"].includes(heard(view)) || heard(view),
      ),
      leadsTo(
        "who has heard one thing hears what comes after it",
        (view) => heard(view) === "sun",
        (view) => heard(view) === "sun,rain",
      ),
    ],
  });
}

export default newsWorld();
