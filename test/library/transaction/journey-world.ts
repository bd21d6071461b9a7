/** Journeys as sagas: a flight, a hotel and a car, each with an owner who may refuse, and what must hold. */
import { app, ref, Rejection } from "maceken";
import { always, call, world, type Property, type WorldView } from "maceken/check";
import { callTo, Sagas, type SagasOptions, type Stage, type Step } from "maceken/services";
import { script, Scripted } from "../../lib/services.ts";
import { whenQuiet } from "./commit-worlds.ts";

interface Provider {
  readonly booked: Set<string>;
  /** Now and then it refuses to cancel. */
  readonly isMoody: boolean;
  /** Cancelled without being booked: must not happen. */
  wrong: number;
}

// A provider knows nothing of sagas. Whether there is room is not its own doing: chance says.
const book = script(({ kept, turn }, order) => {
  if (turn.random() < 0.5) throw new Rejection("fully booked", { code: "FULL" });
  kept.booked.add(order);
  return `${order} at ${turn.self.address}`;
});
const cancel = script(({ kept, turn }, order) => {
  if (kept.isMoody && turn.random() < 0.5) throw new Rejection("not now");
  if (!kept.booked.delete(order)) kept.wrong++;
});

const onEnd = script((_, { ok, value }, answer) => answer.resolve(ok ? value.join(", ") : "stays at home"));

/** Names of providers; those in one list are asked together. */
export type Route = readonly (string | readonly string[])[];

function stagesOf(order: string, route: Route, forgotten: string | undefined): readonly Stage[] {
  const step = (node: string): Step => {
    const provider = ref<Scripted>(`${node}/provider`);
    return {
      run: callTo(provider).run(book, order),
      ...(node === forgotten ? {} : { undo: callTo(provider).run(cancel, order) }),
    };
  };
  return route.map((stage) => (typeof stage === "string" ? step(stage) : stage.map(step)));
}

export interface JourneyWorldOptions extends SagasOptions {
  readonly route: Route;
  /** By client, the node where it is. */
  readonly orders: Readonly<Record<string, string>>;
  readonly isMoody?: boolean;
  /** A provider of whom nobody knows how to cancel. */
  readonly forgotten?: string;
  readonly inTheEnd?: (name: string, holds: Property["holds"]) => Property;
}

export function journeyWorld({
  route,
  orders,
  isMoody = false,
  forgotten,
  inTheEnd = whenQuiet,
  ...options
}: JourneyWorldOptions) {
  const providers = route.flat();
  const has = (view: WorldView, node: string, order: string): boolean =>
    view.service<Scripted<Provider>>(`${node}/provider`)!.kept.booked.has(order);
  const provider = () => new Scripted<Provider>({ booked: new Set(), isMoody, wrong: 0 });
  const travel = script(({ kept: sagas, turn, onOutcome }, order) => {
    const answer = turn.event();
    turn.when(sagas.run(stagesOf(order, route, forgotten)), onOutcome, onEnd, answer);
    return answer;
  });
  const traveller = app({ version: 1 })
    .service("sagas", () => new Sagas(options))
    .service("traveller", ({ sagas }) => new Scripted(sagas));
  return world({
    nodes: {
      ...Object.fromEntries(providers.map((node) => [node, app({ version: 1 }).service("provider", provider)])),
      ...Object.fromEntries(Object.values(orders).map((node) => [node, traveller])),
    },
    clients: Object.fromEntries(
      Object.entries(orders).map(([order, node]) => [order, [call<Scripted>(`${node}/traveller`).run(travel, order)]]),
    ),
    properties: [
      always("nothing is cancelled that was not booked", (view) =>
        view.services<Scripted<Provider>>("provider").every(({ kept }) => kept.wrong === 0),
      ),
      ...(options.giveUpAfterMs === Infinity
        ? [
            always("what is booked is booked in its order, and cancelled the last one first", (view) =>
              Object.keys(orders).every((order) =>
                route.every(
                  (stage, at) =>
                    at === 0 ||
                    ![stage].flat().some((node) => has(view, node, order)) ||
                    [route[at - 1]!].flat().every((node) => has(view, node, order)),
                ),
              ),
            ),
          ]
        : []),
      inTheEnd("who travels has everything, and who stays at home has nothing", (view) => {
        for (const order of Object.keys(orders)) {
          const [answer] = view.answers(order);
          if (answer?.ok !== true) return `${order} was told nothing`;
          const travels = answer.value === providers.map((node) => `${order} at ${node}/provider`).join(", ");
          if (!travels && answer.value !== "stays at home") return `${order} was told ${String(answer.value)}`;
          const wrong = providers.find((node) => has(view, node, order) !== travels);
          if (wrong !== undefined)
            return `${order} ${travels ? "travels" : "stays at home"}, and ${wrong} says otherwise`;
        }
        return true;
      }),
      inTheEnd("no saga is left", (view) => view.services<Sagas>("sagas").every(({ running }) => running.size === 0)),
    ],
  });
}
