/** The two suites of scenarios: workers that talk to each other, and banks whose keys sleep. */
import { incarnationScenarios } from "./incarnations.ts";
import type { Scenario, Suite } from "./scenario.ts";
import { faultyScenarios, scenarios } from "./scenarios.ts";
import { faultySleepingScenarios, sleepingScenarios } from "./sleeping/scenarios.ts";
import { sleepingStormScenario } from "./sleeping/storm.ts";
import { stormScenario } from "./storm.ts";

export const workerSuite: Suite = {
  prefix: "",
  scenarios,
  faulty: faultyScenarios,
  ofIncarnations: incarnationScenarios,
  storm: stormScenario,
};

export const sleepingSuite: Suite = {
  prefix: "sleeping: ",
  scenarios: sleepingScenarios,
  faulty: faultySleepingScenarios,
  ofIncarnations: [],
  storm: sleepingStormScenario,
};

export const suites: readonly Suite[] = [workerSuite, sleepingSuite];

/** Throws if no suite has this scenario. */
export function scenarioNamed(name: string): Scenario {
  const all = suites.flatMap(({ scenarios, faulty, ofIncarnations }) => [...scenarios, ...faulty, ...ofIncarnations]);
  const scenario = all.find((each) => each.name === name);
  if (scenario === undefined) throw new Error(`there is no scenario ${name}`);
  return scenario;
}
