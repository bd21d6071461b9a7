/** The programs that shrinking (../shrink.ts) tries in place of a program of two teams. */
import { shorter, without } from "../shrink.ts";
import { appNames, type Event, type Program, type Release, type Script, type Team, type Wait } from "./program.ts";

export function* simplerPrograms(program: Program): Iterable<Program> {
  for (const history of simplerLists(program.history, simplerEvents)) yield { ...program, history };
  for (const app of appNames) for (const team of simplerTeams(program[app])) yield { ...program, [app]: team };
}

function* simplerLists<T>(items: readonly T[], simpler: (item: T) => Iterable<T>): Iterable<readonly T[]> {
  if (items.length > 1) yield* shorter(items);
  for (const [index, item] of items.entries()) for (const each of simpler(item)) yield items.with(index, each);
}

function withoutEach<T extends object>(object: T, ...names: string[]): T[] {
  return names.filter((name) => name in object).map((name) => without(object, name));
}

function* simplerTeams(team: Team): Iterable<Team> {
  yield* withoutEach(team, "parts", "sleep", "maxDeadLetters");
  if (team.holds !== "app") yield { ...team, holds: "app" };
  for (const first of simplerReleases(team.first)) yield { ...team, first };
}

function* simplerReleases(release: Release): Iterable<Release> {
  yield* withoutEach(release, "repairs");
  for (const refuses of shorter(release.refuses)) yield { ...release, refuses };
}

function* simplerEvents(event: Event): Iterable<Event> {
  yield* withoutEach(event, "gap", "isClean");
  if (event.op === "deploy") for (const release of simplerReleases(event.release)) yield { ...event, release };
  if (event.op !== "job") return;
  if (event.via !== "message") yield { ...event, via: "message" };
  for (const body of simplerScripts(event.body)) yield { ...event, body };
}

function simplerScripts(script: Script): Iterable<Script> {
  return simplerLists(script, (step) => [
    ...(step.wait.op === "helper" ? step.wait.body : []),
    ...withoutEach(step, "storedMs", "catches"),
    ...Array.from(simplerWaits(step.wait), (wait) => ({ ...step, wait })),
  ]);
}

function* simplerWaits(wait: Wait): Iterable<Wait> {
  yield* withoutEach(wait, "isLocal", "isFinal");
  if (wait.op === "helper") for (const body of simplerScripts(wait.body)) yield { ...wait, body };
  if (!("of" in wait)) return;
  yield* wait.of;
  for (const of of simplerLists(wait.of, simplerWaits)) yield { ...wait, of } as Wait;
}
