/** A catalogue of prices, and a cache on another node that forgets a price before its change is confirmed. */
import { app, ref, Service, volatile, type Messages, type Ref } from "maceken";
import { call, linearizable, world, type WorldDefinition } from "maceken/check";

export class Catalogue extends Service {
  static readonly messages: Messages<Catalogue> = { set: true, fetch: true, cheapest: true };
  readonly prices = new Map<string, number>();
  readonly caches = new Set<Ref<Cache>>();

  async set(item: string, price: number) {
    this.prices.set(item, price);
    for (const cache of [...this.caches]) await cache.forget(item);
  }
  fetch(item: string, cache: Ref<Cache>): number {
    this.caches.add(cache);
    return this.prices.get(item) ?? 0;
  }
  /** Of equally cheap items, the first in the alphabet. */
  cheapest(): string {
    return cheapestOf(this.prices);
  }
}

function cheapestOf(prices: Map<string, number>): string {
  return [...prices].sort(([a, x], [b, y]) => x - y || a.localeCompare(b))[0]?.[0] ?? "";
}

export class Cache extends Service {
  static readonly messages: Messages<Cache> = { get: true, forget: true };
  readonly known = volatile(() => new Map<string, number>());

  async get(item: string): Promise<number> {
    if (this.known.has(item)) return this.known.get(item)!;
    const price = await ref<Catalogue>("main/catalogue").fetch(item, ref<Cache>(this));
    this.known.set(item, price);
    return price;
  }
  forget(item: string) {
    this.known.delete(item);
  }
}

export function pricesWorld(changed: { Catalogue?: new () => Catalogue; Cache?: new () => Cache }): WorldDefinition {
  const kinds = { Catalogue, Cache, ...changed };
  const [catalogue, cache] = [call<Catalogue>("main/catalogue"), call<Cache>("edge/cache")];
  return world({
    nodes: {
      main: app({ version: 1 }).service("catalogue", () => new kinds.Catalogue()),
      edge: app({ version: 1 }).service("cache", () => new kinds.Cache()),
    },
    clients: {
      ann: [catalogue.set("jam", 3), cache.get("jam")],
      bob: [cache.get("jam")],
      eve: [catalogue.cheapest(), catalogue.set("tea", 3), catalogue.cheapest()],
    },
    properties: [
      linearizable("it acts like one catalogue", {
        start: () => new Map<string, number>(),
        calls: {
          set: (prices, item, price) => void prices.set(item, price),
          get: (prices, item) => prices.get(item) ?? 0,
          cheapest: cheapestOf,
        },
      }),
    ],
  });
}

export default pricesWorld({});
