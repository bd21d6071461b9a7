/**
 * Worlds of many nodes with groups, over a real overlay, for the simulator: members join at birth, some nodes join the overlay later, so that
 * groups get other roots, and speakers go on until everything has been healed for long. What was heard is held against what was said.
 */
import { app, type Messages } from "maceken";
import { call, eventuallyAlways, world, type ClientCall, type WorldDefinition } from "maceken/sim";
import { foundersOf, Scribe, type Founders, type OverlayApi } from "maceken/services";
import type { OverlayNode } from "#maceken/library/overlay/overlay-node.js";
import { groupProblem, heardProblem } from "./group-properties.ts";
import { Listener } from "./listener.ts";

interface Speeches {
  readonly count: number;
  readonly everyMs: number;
}

/** Joins its groups at birth, and speaks to each from time to time, in numbers. */
export class Speaker extends Listener {
  static override readonly messages: Messages<Speaker, Pick<Speaker, "join" | "leave" | "say">> = Listener.messages;
  readonly #groups: readonly string[];
  readonly #speeches: Speeches;
  #said = 0;

  constructor(scribe: Scribe, groups: readonly string[], speeches: Speeches) {
    super(scribe);
    this.#groups = groups;
    this.#speeches = { ...speeches };
  }

  born() {
    for (const group of this.#groups) this.join(group);
    if (this.#speeches.count > 0) this.turn.schedule(this.#speak, this.#speeches.everyMs);
  }

  #speak() {
    this.#said++;
    for (const group of this.#groups) this.say(group, String(this.#said));
    if (this.#said < this.#speeches.count) this.turn.schedule(this.#speak, this.#speeches.everyMs);
  }
}

export interface CrowdOptions {
  readonly nodes: number;
  /** How many of them are in the overlay from the beginning. */
  readonly founders: number;
  /** Each node is a member of two, one after the other. */
  readonly groups: number;
  readonly speakers: number;
  readonly speeches: Speeches;
  readonly departures?: boolean;
  overlay(founders: Founders): OverlayNode<OverlayApi>;
}

export function crowdWorld({
  nodes,
  founders,
  groups,
  speakers,
  speeches,
  departures = false,
  overlay,
}: CrowdOptions): WorldDefinition {
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const founding = foundersOf(names.slice(0, founders));
  const groupsOf = (at: number): string[] => [...new Set([`group ${at % groups}`, `group ${(at + 1) % groups}`])];
  const all = [...new Set(names.flatMap((_, at) => groupsOf(at)))];
  const joins = names
    .slice(founders)
    .map((name, at): [string, ClientCall[]] => [
      `join ${name}`,
      [call<OverlayNode<OverlayApi>>(`${name}/overlay`).join(names[at % founders]!)],
    ]);
  return world({
    nodes: Object.fromEntries(
      names.map((name, at) => [
        name,
        app({ version: 1 })
          .service("overlay", () => overlay(founding))
          .service(
            "scribe",
            ({ overlay }) => new Scribe({ overlay, periodMs: 5_000, goneAfterMs: departures ? 15_000 : 600_000 }),
          )
          .service(
            "listener",
            ({ scribe }) => new Speaker(scribe, groupsOf(at), at < speakers ? speeches : { ...speeches, count: 0 }),
          ),
      ]),
    ),
    clients: Object.fromEntries(joins),
    properties: [
      eventuallyAlways("each group has one tree", (view) => {
        for (const group of all) {
          const problem = groupProblem(view.services<Scribe>("scribe"), group);
          if (problem !== true) return `${group}: ${problem}`;
        }
        return true;
      }),
      eventuallyAlways("each member has heard each speaker, once, in order, without a gap, to the end", (view) => {
        for (const [at, name] of names.entries()) {
          const listener = view.service<Listener>(`${name}/listener`);
          if (listener === undefined) continue;
          for (const group of groupsOf(at)) {
            for (let speaker = 0; speaker < speakers; speaker++) {
              if (!groupsOf(speaker).includes(group) || view.service(`n${speaker}/listener`) === undefined) continue;
              const problem = heardProblem(listener, group, `n${speaker}`, speeches.count, { gaps: departures });
              if (problem !== true) return `${name} in ${group}: ${problem}`;
            }
          }
        }
        return true;
      }),
    ],
  });
}
