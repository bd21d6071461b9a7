/** Selects what a turn has done to one service, for `maceken log --service` and for the dashboard's page of a key. */
import type { TurnDescription } from "./describe-turn.ts";

/** The turn with only the changes at or below a path, such as `bank.deposits`; undefined if it has none. */
export function narrowedToPath(turn: TurnDescription, wanted: string): TurnDescription | undefined {
  // `.-` continues a stored name, and any other dot begins a field.
  const isEnd = (rest: string): boolean => /^(?:$|\[|\.(?!-))/.test(rest);
  const changes = turn.changes.filter(({ path }) => path.startsWith(wanted) && isEnd(path.slice(wanted.length)));
  return changes.length > 0 ? { ...turn, changes, kept: [] } : undefined;
}

/** The turn with only the changes that concern one service; undefined if nothing in it does. */
export function narrowedTo(turn: TurnDescription, service: string): TurnDescription | undefined {
  if (turn.asleep?.includes(service) === true) return { ...turn, input: `${service} falls asleep`, asleep: [service] };
  const changes = turn.changes.filter((each) => each.service === service);
  const about = turn.inputServices?.includes(service) === true || turn.continued?.includes(service) === true;
  const kept = turn.kept.filter((each) => each.service === service || (about && each.isSent === true));
  return changes.length + kept.length > 0 || about ? { ...turn, changes, kept } : undefined;
}
