/** Checks that an app has a kind for every stored key, under the name that the key has. */
import { MaceKenError } from "../../base/error.ts";
import { formatName, pathOfName } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";
import { storedPathOf } from "../../service/kinds.ts";
import type { StoredKind } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { KeyView } from "../../keys/view/key-view.ts";
import type { SleepingCode } from "./sleeping-code.ts";
import type { StartNote } from "./upgrade-facts.ts";

/** Another version of the app may add `keyed`, and may remove it as long as no key is stored. */
export function checkKeyed(
  state: NodeState,
  app: AppDefinition,
  keys: KeyView,
  asleep: SleepingCode,
  strayNames: Iterable<string>,
): void {
  const { keyed, kinds, version, services } = state;
  const isSameVersion = app.version === version;
  if (!app.hasKeys && keyed !== undefined && (isSameVersion || keys.totals().keys > 0))
    throw new MaceKenError(
      "MK_APP_INVALID",
      "the data are of an app with a service for each key, and this app names its services",
      {
        remedy: "Keep `keyed` in the app, or give the new app a node of its own, with another name and data directory.",
      },
    );
  if (app.hasKeys && keyed === undefined && isSameVersion)
    throw new MaceKenError(
      "MK_APP_INVALID",
      "the data are of an app that names its services, and this app has one for each key",
      {
        remedy: "Raise the app's version, or give the new app a node of its own, with another name and data directory.",
      },
    );
  const taken = [...app.factories.keys()].filter((name) => !services.has(name) && keys.has(name));
  if (taken.length > 0)
    throw new MaceKenError(
      "MK_APP_INVALID",
      `the app has new services with the names of stored keys: ${taken.join(", ")}`,
      {
        details: taken,
        remedy:
          "Give the service another name, or let the key's service call this.turn.end() under the previous version.",
      },
    );
  for (const names of [strayNames, sleepersToCheck(state, app, asleep)])
    for (const name of names) if (!app.isStoredName(name)) throw unreachableKey(name, kinds, app);
}

/**
 * Yields the names of sleeping keys to check. A *space* holds the sleeping keys of one kind, or those without a kind.
 * Its names all have the same form, so the first stands for all. No name is read for a kind that is declared as before.
 */
function* sleepersToCheck({ kinds, services }: NodeState, app: AppDefinition, asleep: SleepingCode): Iterable<string> {
  for (const space of asleep.services.keys()) {
    const before = kinds?.get(space);
    const now = app.kinds.find(space);
    const isSame = space === "" ? app.hasUnnamedKeys : now?.wasUnnamed === false && before?.path === storedPathOf(now);
    if (isSame) continue;
    // A kind with `wasUnnamed` has paths only for the keys that are called like a named service.
    let left = services.size + 1;
    for (const name of asleep.sleepers.names(space)) {
      yield name;
      left--;
      if (left === 0) break;
    }
  }
}

function unreachableKey(name: string, stored: NodeState["kinds"], app: AppDefinition): MaceKenError {
  const segments = pathOfName(name);
  const example = formatName(name);
  if (segments === undefined)
    return new MaceKenError(
      "MK_APP_INVALID",
      `the data have keys without a kind, such as ${example}, and this app has none`,
      {
        remedy: 'Give these keys a kind: keyed("things/:id", Thing, { wasUnnamed: true }).',
      },
    );
  const kind = segments.at(-2)!;
  const path = stored?.get(kind)?.path ?? kind;
  const how = app.kinds.find(kind) === undefined ? "does not have that kind" : "declares that kind in another way";
  // If the owner was renamed, the kinds below it need no option.
  const lost = [segments[0]!, kind].find((each) => app.kinds.find(each)?.storedAs !== each);
  const renaming = lost === undefined ? "" : ` ${formatRenaming(lost, stored?.get(lost), app)}`;
  return new MaceKenError("MK_APP_INVALID", `the data have keys of ${path}, such as ${example}, and this app ${how}`, {
    remedy: `Declare the kind as before.${renaming} To remove it, first erase its keys under the previous version.`,
  });
}

/** Says which `was` leads to the keys that are stored under this name of a kind. */
function formatRenaming(name: string, stored: StoredKind | undefined, { kinds }: AppDefinition): string {
  if (stored === undefined) return "";
  if (kinds.all.has(name)) return `Remove \`was\` from ${name}: its keys are stored under that name.`;
  const { path, renamed = { path, was: [] } } = stored;
  const present = renamed.path.split("/").at(-2)!;
  const isRenamedAgain = renamed.was.length > 0 && !kinds.all.has(present);
  const paths = renamed.was.length === 0 ? [path] : [...renamed.was, ...(isRenamedAgain ? [renamed.path] : [])];
  const quoted = paths.map((each) => JSON.stringify(each)).join(", ");
  return `If you have renamed ${name}, give that kind the option { was: ${paths.length === 1 ? quoted : `[${quoted}]`} }.`;
}

/** Notes on the URLs that stop working with this start. They are no warnings of the upgrade, which `--strict` would count. */
export function* renamedKindNotes({ kinds }: NodeState, app: AppDefinition): Iterable<StartNote> {
  const hasExactPaths = app.httpOptions?.exactPaths ?? true;
  for (const { storedAs, path, names } of app.kinds.all.values()) {
    const stored = kinds?.get(storedAs);
    const before = stored?.renamed?.path ?? stored?.path ?? path;
    const oldName = before.split("/").at(-2)!;
    // The code before a renaming does not know the new name.
    const isKnown = names.includes(oldName);
    if (oldName === names.at(-1) || (isKnown && !hasExactPaths)) continue;
    const remedy = isKnown ? ". To serve both, add .http({ exactPaths: false })" : "";
    yield {
      level: "warn",
      message: `the kind ${before} is now ${path}, so open tabs and other clients that use its old URLs get 404${remedy}`,
    };
  }
}
