/** A world in which several owners have many messages, timers and effects at once. The simulator's own judges check their order. */
import { always, call, world } from "#maceken/check/check.js";
import { logOf, office, type Step, type Team } from "../check/fair-worlds.ts";

const teams = ["a", "b", "c"];

function workOf(team: string): Step[] {
  const messages = ["x", team, "y", "x"].map((to) => ({ tells: to, text: team }));
  const timers = [200, 100, 100, 150].map((after) => ({ after, text: "t" }));
  return [{ mails: 6 }, ...messages, ...timers];
}

export function busyTeams() {
  const steps = teams.map((team) => ({ asks: team, to: workOf(team) }));
  const run = call<typeof Team>("office/teams")("boss").run(steps);
  return world({
    nodes: { office: office() },
    clients: { ann: [run, run] },
    effects: { mail: () => [{ ok: true, value: undefined }] },
    properties: [
      always(
        "in the end all work is done",
        (view) => !view.isQuiet || teams.every((team) => logOf(view, team).length === 10),
      ),
    ],
  });
}
