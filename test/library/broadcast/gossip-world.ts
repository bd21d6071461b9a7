/** Worlds of gossip for the model checker: founders, nodes that join and depart, broadcasts, each at any time; and what must hold. */
import { app } from "maceken";
import { always, call, eventuallyAlways, world, type WorldView } from "maceken/check";
import { HyParView, meshOf, Plumtree } from "maceken/services";
import { Listener } from "./listener.ts";

export interface GossipWorldOptions {
  readonly nodes: number;
  /** How many are members from birth; default all. */
  readonly founders?: number;
  /** Who joins through whom. */
  readonly joins?: readonly (readonly [joining: number, known: number])[];
  readonly departures?: readonly number[];
  /** Who broadcasts how many messages, one after the other. */
  readonly broadcasts: Readonly<Record<number, number>>;
  readonly active?: number;
  /** Of Plumtree. */
  readonly keep?: number;
  readonly announceMs?: number;
  /** Whether the links must be a tree in the end. They need not when somebody was impatient while several messages were under way. */
  readonly isTree?: boolean;
}

export function gossipWorld({
  nodes,
  founders = nodes,
  joins = [],
  departures = [],
  broadcasts,
  active = 5,
  isTree = true,
  ...plumtree
}: GossipWorldOptions) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const mesh = meshOf(names.slice(0, founders));
  const gossip = app({ version: 1 })
    .service("members", () => new HyParView({ founders: mesh, active, periodMs: Infinity }))
    .service("tree", ({ members }) => new Plumtree({ membership: members, ...plumtree }))
    .service("listener", ({ tree }) => new Listener(tree));
  const said = Object.entries(broadcasts).map(([at, count]) => ({
    node: names[Number(at)]!,
    messages: Array.from({ length: count }, (_, number) => `${at}.${number}`),
  }));
  return world({
    nodes: Object.fromEntries(names.map((name) => [name, gossip])),
    clients: Object.fromEntries([
      ...joins.map(
        ([joining, known]) =>
          [`join ${joining}`, [call<HyParView>(`${names[joining]!}/members`).join(names[known]!)]] as const,
      ),
      ...departures.map((at) => [`departure ${at}`, [call<HyParView>(`${names[at]!}/members`).depart()]] as const),
      ...said.map(
        ({ node, messages }) =>
          [`${node} says`, messages.map((message) => call<Listener>(`${node}/listener`).say(message))] as const,
      ),
    ]),
    properties: [
      always("nothing is delivered twice, and each origin's messages in order", (view) =>
        said.every(({ node, messages }) =>
          view
            .services<Listener>("listener")
            .every(({ heard }) => (heard.get(node) ?? []).every((message, at) => message === messages[at])),
        ),
      ),
      eventuallyAlways(
        "every member has every message",
        (view) =>
          members(view, names).every((member) =>
            said.every(
              ({ node, messages }) =>
                view.service<Listener>(`${member}/listener`)!.heard.get(node)?.length === messages.length,
            ),
          ) || describe(view, names),
      ),
      eventuallyAlways(
        "views are symmetric",
        (view) =>
          names.every((name) =>
            [...view.service<HyParView>(`${name}/members`)!.neighbours].every((other) =>
              view.service<HyParView>(`${other}/members`)!.neighbours.has(name),
            ),
          ) || describe(view, names),
      ),
      eventuallyAlways(
        "the members are connected",
        (view) =>
          isConnected(members(view, names), (name) => view.service<HyParView>(`${name}/members`)!.neighbours) ||
          describe(view, names),
      ),
      ...(isTree
        ? [
            eventuallyAlways(
              "the links of the tree are a spanning tree",
              (view) => areTree(view, members(view, names)) || describe(view, names),
            ),
          ]
        : []),
    ],
  });
}

/** Both ends of a link agree, and there are as few links as can connect all: then no message comes anywhere twice. */
export function areTree(view: WorldView, members: readonly string[]): boolean {
  const eager = new Map(
    members.map((name) => [
      name,
      [...view.service<Plumtree>(`${name}/tree`)!.eager].map(({ address }) => address.split("/")[0]!),
    ]),
  );
  const ends = [...eager.values()].reduce((sum, links) => sum + links.length, 0);
  const agree = members.every((name) => eager.get(name)!.every((other) => eager.get(other)?.includes(name) === true));
  return agree && ends === 2 * (members.length - 1) && isConnected(members, (name) => eager.get(name)!);
}

/** That have not departed. */
export function members(view: WorldView, names: readonly string[]): string[] {
  return names.filter((name) => view.service<HyParView>(`${name}/members`)?.hasDeparted === false);
}

export function isConnected(members: readonly string[], neighboursOf: (name: string) => Iterable<string>): boolean {
  const reached = new Set(members.slice(0, 1));
  for (const name of reached) for (const neighbour of neighboursOf(name)) reached.add(neighbour);
  return reached.size === members.length;
}

function describe(view: WorldView, names: readonly string[]): string {
  return names
    .map((name) => {
      const { neighbours, hasDeparted } = view.service<HyParView>(`${name}/members`)!;
      const heard = [...view.service<Listener>(`${name}/listener`)!.heard.values()].flat();
      const eager = [...view.service<Plumtree>(`${name}/tree`)!.eager].map(({ address }) => address.split("/")[0]!);
      return `${name}${hasDeparted ? " (departed)" : ""}: ${[...neighbours].join(" ")}, of the tree ${eager.join(" ")}, has heard ${heard.join(" ")}`;
    })
    .join("; ");
}
