/** Worlds of nodes with SWIM, for the simulator and the model checker: who is there is what the world itself knows of its nodes. */
import { app } from "maceken";
import { always, eventuallyAlways, world, type Property, type WorldDefinition, type WorldView } from "maceken/sim";
import { Swim, type MemberNews, type SwimOptions } from "maceken/services";
import { Witness } from "./witness.ts";

/** Counts what comes, as a measure of the load. */
export class CountingSwim extends Swim {
  pings = 0;
  news = 0;

  override ping(news: readonly MemberNews[], members: number): readonly MemberNews[] {
    this.pings++;
    this.news += news.length;
    return super.ping(news, members);
  }
}

export const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);
export const swimOf = <S extends Swim = Swim>(view: WorldView, name: string): S | undefined =>
  view.service<S>(`${name}/swim`);

/** Those that have neither departed nor left, in the order of their names. */
export const present = (view: WorldView): string[] =>
  view.nodes.filter((name) => swimOf(view, name)?.isGone(name) === false).sort();

export const agreement: Property = eventuallyAlways("everybody knows who is there, and nobody else", (view) => {
  const there = present(view);
  const wrong = there.find((name) => [...swimOf(view, name)!.members].sort().join() !== there.join());
  return wrong === undefined || `${wrong} knows ${swimOf(view, wrong)!.members.length} members of ${there.length}`;
});

export const accuracy: Property = eventuallyAlways("nobody was ever taken for gone who is there", (view) => {
  const there = new Set(present(view));
  const wrong = view
    .services<Witness>("witness")
    .flatMap(({ told }) => told)
    .find((what) => what.startsWith("gone ") && there.has(what.slice("gone ".length)));
  return wrong ?? true;
});

export const oneAtATime: Property = always("no node has two pings under way to another", (view) => {
  const channels = view.messages.flatMap(({ from, to, method }) => (method === "ping" ? [`${from} to ${to}`] : []));
  return new Set(channels).size === channels.length || channels.join(", ");
});

/** What has come to a node in the mean. Its property is looked at when the world ends. */
export class Load {
  pings = 0;
  news = 0;
  readonly counted: Property = eventuallyAlways("the load is counted", (view) => {
    const swims = present(view).map((name) => swimOf<CountingSwim>(view, name)!);
    this.pings = swims.reduce((sum, { pings }) => sum + pings, 0) / swims.length;
    this.news = swims.reduce((sum, { news }) => sum + news, 0) / swims.length;
    return true;
  });
}

/** A node with nothing but SWIM, for searches: what a witness keeps would make every state another one. */
export const alone = (make: () => Swim) => app({ version: 1 }).service("swim", make);
export const witnessed = (make: () => Swim) => alone(make).service("witness", ({ swim }) => new Witness(swim));

/** All know each other from the beginning. */
export function group(
  count: number,
  options: Omit<SwimOptions, "known">,
  properties: readonly Property[],
): WorldDefinition {
  const names = namesOf(count);
  const node = witnessed(() => new CountingSwim({ ...options, known: names }));
  return world({ nodes: Object.fromEntries(names.map((name) => [name, node])), properties });
}
