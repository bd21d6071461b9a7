/**
 * Worlds of the library's Pastry for the model checker: founders, nodes that join, nodes that depart, and nodes that others take for gone
 * although they are there, each at any time; and what must hold.
 */
import { app } from "maceken";
import { call, eventually, eventuallyAlways, world, type WorldView } from "maceken/check";
import {
  clockwise,
  foundersOf,
  keyAfter,
  keyOf,
  Pastry,
  type Key,
  type OverlayApi,
  type PastryOptions,
} from "maceken/services";
import { ringNames } from "./chord-world.ts";
import { Finder, type Answer } from "./finder.ts";
import { script, Scripted } from "../../lib/services.ts";

/** Stands for a failure detector that is wrong. */
const declareGone = script(({ kept: overlay }, key: Key) => void overlay.declareGone(key));

/** Begins with one neighbour. */
export class NarrowPastry extends Pastry {
  constructor(options: PastryOptions) {
    super(options);
    for (const { key } of this.leaves.members) if (key !== this.leaves.after[0]?.key) this.forget(key);
  }
}

export interface PastryWorldOptions {
  /** Default: the library's. */
  readonly make?: (options: PastryOptions) => Pastry;
  readonly nodes: number;
  /** Places on the ring, from 0. */
  readonly founders: readonly number[];
  readonly joins?: readonly (readonly [joining: number, known: number])[];
  readonly departures?: readonly number[];
  readonly verdicts?: readonly (readonly [by: number, of: number])[];
  /** For the key of which node. */
  readonly lookups?: readonly (readonly [at: number, of: number])[];
  readonly options?: Omit<PastryOptions, "founders">;
  /** How many nodes have questions under way at the same time. Default: all. */
  readonly asking?: number;
  /** How many messages are under way at the same time. Default: any number. */
  readonly messages?: number;
}

/** Never compare what they know. */
export const atRest = { side: 2, periodMs: Infinity, tableMs: Infinity, goneAfterMs: Infinity };

export function membersOf(view: WorldView): readonly Pastry[] {
  return view.services<Pastry>("overlay").filter(({ isMember }) => isMember);
}

/** Where on the ring the node that is responsible can be another one: halfway between two nodes, and just behind. */
function bordersOf(names: readonly string[]): readonly Key[] {
  const keys = names.map(keyOf);
  return keys.flatMap((from) =>
    keys.flatMap((to) => {
      const middle = keyAfter(from, clockwise(from, to) / 2n);
      return from === to ? [from] : [middle, keyAfter(middle, 1n)];
    }),
  );
}

/** How many members hold themselves responsible, for any key: at least, and at most. */
export function responsibleMembers(
  names: readonly string[],
): (view: WorldView) => { readonly least: number; readonly most: number } {
  const keys = bordersOf(names);
  const known = new Map<string, readonly boolean[]>();
  return (view) => {
    const answers = membersOf(view).map((member) => {
      const state = [member.own, ...member.leaves.members].map(({ key }) => key).join();
      if (!known.has(state))
        known.set(
          state,
          keys.map((key) => member.isResponsible(key)),
        );
      return known.get(state)!;
    });
    const counts = keys.map((_, at) => answers.filter((answer) => answer[at]).length);
    return { least: Math.min(...counts), most: Math.max(...counts) };
  };
}

/** Undefined when every leaf set is as it would be if its node knew all members. */
export function wrongLeaves(view: WorldView, side: number): string | undefined {
  const members = membersOf(view);
  const keys = members.map(({ own }) => own.key).sort();
  const numbers = (list: readonly { key: Key }[]): string => list.map(({ key }) => keys.indexOf(key)).join();
  for (const { own, leaves } of members) {
    const at = keys.indexOf(own.key);
    const around = (step: number): string =>
      Array.from(
        { length: Math.min(side, keys.length - 1) },
        (_, far) => (at + step * (far + 1) + 2 * keys.length) % keys.length,
      ).join();
    if (numbers(leaves.before) !== around(-1) || numbers(leaves.after) !== around(1))
      return `${own.ref.address} knows ${numbers(leaves.before)} before and ${numbers(leaves.after)} after ${at}`;
  }
  return undefined;
}

export function pastryWorld({
  make = (given) => new Pastry(given),
  nodes,
  founders,
  joins = [],
  departures = [],
  verdicts = [],
  lookups = [],
  options: given = {},
  asking = Infinity,
  messages = Infinity,
}: PastryWorldOptions) {
  const options = { ...atRest, ...given };
  const names = ringNames(nodes);
  const founding = foundersOf(founders.map((at) => names[at]!));
  const responsible = responsibleMembers(names);
  const askers = (view: WorldView): number =>
    new Set(
      view.messages
        .filter(({ method }) => method !== "farewell")
        .map(({ kind, from, to }) => (kind === "request" ? from : to)),
    ).size;
  return world({
    nodes: Object.fromEntries(
      names.map((name) => [
        name,
        app({ version: 1 })
          .service("overlay", () => make({ founders: founding, ...options }))
          .service("verdicts", ({ overlay }) => new Scripted(overlay))
          .service("finder", ({ overlay }) => new Finder(overlay)),
      ]),
    ),
    clients: Object.fromEntries([
      ...joins.map(
        ([joining, known]) =>
          [`join ${joining}`, [call<OverlayApi>(`${names[joining]!}/overlay`).join(names[known]!)]] as const,
      ),
      ...departures.map((at) => [`departure ${at}`, [call<OverlayApi>(`${names[at]!}/overlay`).depart()]] as const),
      ...verdicts.map(
        ([by, of]) =>
          [
            `verdict of ${by} on ${of}`,
            [call<Scripted>(`${names[by]!}/verdicts`).run(declareGone, keyOf(names[of]!))],
          ] as const,
      ),
      ...lookups.map(
        ([at, of]) => [`lookup at ${at}`, [call<Finder>(`${names[at]!}/finder`).find(keyOf(names[of]!))]] as const,
      ),
    ]),
    properties: [
      eventuallyAlways("one member is responsible for each key", (view) => {
        const { least, most } = responsible(view);
        return (least === 1 && most === 1) || `${least} to ${most} members hold themselves responsible for a key`;
      }),
      eventuallyAlways("leaf sets become right, and stay so", (view) => wrongLeaves(view, options.side ?? 4) ?? true),
      eventually("every lookup ends", (view) =>
        lookups.every(([at]) => {
          const [answer] = view.answers(`lookup at ${at}`);
          return answer?.ok === true && (answer.value as Answer).hops < nodes;
        }),
      ),
    ],
    ...(asking === Infinity && messages === Infinity
      ? {}
      : { constraint: (view) => view.messages.length <= messages && askers(view) <= asking }),
  });
}
