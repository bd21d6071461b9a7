/** Selects what a turn has done to one service, for `maceken log --service` and for the dashboard's page of a key. */
import type { TurnDescription } from "./describe-turn.ts";

/** The turn with only the changes at or below a path, such as `bank.deposits`; undefined if it has none. */
export function narrowedToPath(turn: TurnDescription, wanted: string): TurnDescription | undefined {
  // `.-` continues a stored name, and any other dot begins a field.
  const isEnd = (rest: string): boolean => /^(?:$|\[|\.(?!-))/.test(rest);
  const changes = turn.changes.filter(({ path }) => path.startsWith(wanted) && isEnd(path.slice(wanted.length)));
  return changes.length > 0 ? { ...turn, changes, kept: [] } : undefined;
}

/** The turn with only the changes that concern some services; undefined if nothing in it does. */
export function narrowedTo(turn: TurnDescription, isChosen: (service: string) => boolean): TurnDescription | undefined {
  const asleep = turn.asleep?.filter(isChosen) ?? [];
  if (asleep.length > 0)
    return { ...turn, input: `${asleep.join(", ")} ${asleep.length === 1 ? "falls" : "fall"} asleep`, asleep };
  const isOfChosen = ({ service }: { readonly service?: string }): boolean =>
    service !== undefined && isChosen(service);
  const changes = turn.changes.filter(isOfChosen);
  const about = turn.inputServices?.some(isChosen) === true || turn.continued?.some(isChosen) === true;
  const kept = turn.kept.filter((each) => isOfChosen(each) || (about && each.isSent === true));
  return changes.length + kept.length > 0 || about ? { ...turn, changes, kept } : undefined;
}
