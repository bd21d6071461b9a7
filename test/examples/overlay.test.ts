/**
 * Goal: the overlay of examples/overlay carries the hash table and Scribe, and what its README demands of an overlay is needed. Method: a
 * departure in every order, and faults (checked-worlds.ts has the worlds as they stand); then overlays that each leave one thing out.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { check, type WorldDefinition } from "maceken/check";
import type { Delivery, Key, OverlayUser, Place } from "maceken/services";
import { simulate } from "maceken/sim";
import newsWorld from "../../examples/overlay/news-world.ts";
import { Rendezvous } from "../../examples/overlay/rendezvous.ts";
import { storeWorld } from "../../examples/overlay/world.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const departure = { founders: ["ben", "eve"], departs: ["eve"] };

async function holds(definition: WorldDefinition) {
  const { end, violation } = await check(definition);
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
  assert.equal(end, "complete");
}

test("a table is right in every order while its owner departs", () => holds(storeWorld(departure)));

test("table and news hold with faults", async () => {
  for (const each of [storeWorld({ founders: ["ben", "cem"], joins: ["eve"], departs: ["cem"] }), newsWorld]) {
    const { violation } = await simulate(each, { seeds: 2, shrink: false });
    assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
  }
});

test("the one in its README does, among nodes that stay", async () => {
  const folder = scratchDirectory("overlay-guide");
  const { text } = modules(readDocument("examples/overlay/README.md")).get("fixed-rendezvous.ts")!;
  writeFiles(folder, { "package.json": '{ "type": "module" }', "rendezvous.ts": text });
  const guide = (await import(pathToFileURL(join(folder, "rendezvous.ts")).href)) as {
    readonly Rendezvous: typeof Rendezvous;
  };
  await holds(storeWorld({ founders: ["ben", "cem", "eve"] }, guide.Rendezvous));
});

/** Hides `neighboursChanged`. */
class Deaf implements OverlayUser {
  readonly #user: OverlayUser;
  constructor(user: OverlayUser) {
    this.#user = user;
  }
  deliver(key: Key, message: unknown, delivery: Delivery) {
    return this.#user.deliver(key, message, delivery);
  }
}

describe("an overlay does not carry a hash table", () => {
  const violates = async (Kind: typeof Rendezvous, property: string) =>
    assert.equal((await check(storeWorld(departure, Kind))).violation?.property, property);

  test("that does not say when others are responsible", () =>
    violates(
      class extends Rendezvous {
        override register(name: string, user: OverlayUser) {
          super.register(name, new Deaf(user));
        }
      },
      "the reader is answered",
    ));

  test("that knows nobody any more when its node has departed", () =>
    violates(
      class extends Rendezvous {
        override replicas(key: Key, count: number): readonly Place[] {
          return this.isMember ? super.replicas(key, count) : [this.own];
        }
      },
      "what was written is read",
    ));

  test("whose founders learn only later that they are members", () =>
    violates(
      class extends Rendezvous {
        readonly #founders = new Map(this.members);
        constructor(founders: readonly string[]) {
          super(founders);
          this.members.clear();
        }
        born() {
          for (const [key, place] of this.#founders) this.members.set(key, place);
        }
      },
      "the reader is answered",
    ));
});
