/** The hash table in the simulator: one run on virtual time, with kills at the times of a plan. */
import { app } from "maceken";
import { Chord, Dht, foundersOf } from "maceken/services";
import { call, simulate, world, type PlannedFault } from "maceken/sim";
import { killsOf, type Answered, type RequestPlan } from "./requests.ts";

const seed = 2012;

export async function simulatedRequests(plan: RequestPlan): Promise<Answered[]> {
  const { nodes, durationMs, values, downMs, hasKen } = plan;
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const founders = foundersOf(names);
  const store = app({ version: 1 })
    .service("overlay", () => new Chord({ founders, goneAfterMs: 10 * downMs }))
    .service("store", ({ overlay }) => new Dht(overlay, { partitions: 4 * nodes }));
  const at = (place: number) => call<Dht>(`${names[place % nodes]!}/store`);
  const definition = world({
    nodes: Object.fromEntries(names.map((name) => [name, store])),
    // Each client stores one value and reads it later, at another node.
    clients: Object.fromEntries(
      Array.from({ length: values }, (_, value) => [
        `value ${value}`,
        [at(value * 7).put(`key ${value}`, value), at(value * 13 + 5).get(`key ${value}`)],
      ]),
    ),
  });
  const schedule = killsOf(plan).map(
    ({ node, atMs }): PlannedFault => ({ kind: hasKen ? "crash" : "lost disk", node: names[node]!, atMs, downMs }),
  );
  const { answers, unanswered, violation } = await simulate(definition, {
    seed,
    seeds: 1,
    faults: [],
    schedule,
    faultyMs: durationMs,
    connects: "when needed",
    reference: false,
    audit: "off",
    shrink: false,
  });
  if (hasKen && violation !== undefined) throw new Error(`${violation.property}: ${violation.what}`);
  return Array.from({ length: values }, (_, value): Answered[] => {
    const client = `value ${value}`;
    const [put, get] = answers.get(client)!;
    const waitsSinceMs = unanswered.get(client);
    return [
      ...(put === undefined
        ? []
        : [{ askedAtMs: put.askedAtMs, tookMs: put.answeredAtMs - put.askedAtMs, isRight: put.outcome.ok }]),
      ...(get === undefined
        ? []
        : [
            {
              askedAtMs: get.askedAtMs,
              tookMs: get.answeredAtMs - get.askedAtMs,
              isRight: get.outcome.ok && get.outcome.value === value,
            },
          ]),
      ...(waitsSinceMs === undefined ? [] : [{ askedAtMs: waitsSinceMs, tookMs: Infinity, isRight: false }]),
    ];
  }).flat();
}
