/**
 * Worlds of many nodes with a hash table, over whichever overlay: nodes join and depart while clients put, get and remove. Each client has keys
 * of its own and makes one call after the other, so a plain Map says what every answer must be.
 */
import { app, type Service } from "maceken";
import { call, eventuallyAlways, world, type ClientCall, type WorldDefinition } from "maceken/sim";
import {
  Dht,
  foundersOf,
  type DhtOptions,
  type Founders,
  type HashTable,
  type Overlay,
  type OverlayApi,
} from "maceken/services";

export interface TableWorldOptions {
  readonly nodes: number;
  /** How many join later. */
  readonly joining?: number;
  /** How many of the founders say farewell. */
  readonly departing?: number;
  readonly clients: number;
  readonly callsEach: number;
  readonly dht: DhtOptions;
  /** A property of its own for worlds in which nodes vanish: their clients get no more answers. */
  readonly mayVanish?: boolean;
}

type Step = readonly [kind: "put" | "get" | "remove", key: string, value?: number];

/** Repeatable and different for each client. */
function stepsOf(client: number, count: number): Step[] {
  return Array.from({ length: count }, (_, at) => {
    const key = `client ${client} key ${(at * 7 + client) % 3}`;
    const kind = (["put", "get", "put", "remove", "get"] as const)[(at + client) % 5]!;
    return kind === "put" ? [kind, key, at] : [kind, key];
  });
}

export type MakeOverlay = (founders: Founders) => Service & Overlay & OverlayApi;

export function tableWorld(make: MakeOverlay, options: TableWorldOptions): WorldDefinition {
  const { nodes, joining = 0, departing = 0, clients, callsEach, dht, mayVanish = false } = options;
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const staying = nodes - departing;
  const founders = foundersOf(names.slice(joining));
  const node = app({ version: 1 })
    .service("overlay", () => make(founders))
    .service("dht", ({ overlay }) => new Dht(overlay, dht));
  const steps = Array.from({ length: clients }, (_, client) => stepsOf(client, callsEach));
  const table: Record<string, ClientCall[]> = Object.fromEntries(
    steps.map((list, client) => [
      `client ${client}`,
      list.map(([kind, key, value], at): ClientCall => {
        const dht = call<HashTable>(`${names[(client * 31 + (mayVanish ? 0 : at * 17)) % staying]!}/dht`);
        return kind === "put" ? dht.put(key, value) : dht[kind](key);
      }),
    ]),
  );
  return world({
    nodes: Object.fromEntries(names.map((name) => [name, node])),
    clients: {
      ...table,
      ...Object.fromEntries(
        names
          .slice(0, joining)
          .map((name) => [`join ${name}`, [call<OverlayApi>(`${name}/overlay`).join(names[joining]!)]]),
      ),
      ...Object.fromEntries(
        names.slice(staying).map((name) => [`departure ${name}`, [call<OverlayApi>(`${name}/overlay`).depart()]]),
      ),
    },
    properties: [
      eventuallyAlways("every answer is that of a plain Map", (view) => {
        for (const [client, list] of steps.entries()) {
          const answers = view.answers(`client ${client}`);
          const oracle = new Map<string, unknown>();
          for (const [at, [kind, key, value]] of list.entries()) {
            const answer = answers[at];
            if (
              answer === undefined &&
              mayVanish &&
              view.service(`${names[(client * 31) % staying]!}/dht`) === undefined
            )
              break;
            if (answer === undefined) return `client ${client} waits for ${kind} ${key}`;
            if (!answer.ok) return `client ${client}: ${answer.error.message}`;
            if (kind === "put") oracle.set(key, value);
            else if (kind === "remove") oracle.delete(key);
            else if (answer.value !== oracle.get(key))
              return `client ${client} was told ${String(answer.value)} instead of ${String(oracle.get(key))} for ${key}, in call ${at}`;
          }
        }
        return true;
      }),
    ],
  });
}
