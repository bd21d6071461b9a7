/** Decides which declared list a reader means, and whether it may read that list. */
import { MaceKenError } from "../base/error.ts";
import type { DeclaredList, KindKey, Kinds } from "../service/kinds.ts";
import type { ListDefinition } from "../service/list.ts";
import { listOfNoKind } from "../turn/current/turn-keys.ts";
import type { ActiveTurn } from "../turn/running/active-turn.ts";
import { hashOfFunction, haveSameStamp } from "./rebuild/list-identity.ts";

/** The list that the running service means, and whose it is. */
export function chooseList(
  turn: ActiveTurn,
  definition: ListDefinition,
): { readonly id: string; readonly owner: string | undefined } {
  turn.ports.callWatch?.usedList?.();
  const reader = readerOf(turn);
  const { id, isGlobal } = listFor(turn.keys!.kinds, definition, reader, turn.keys!.isUndivided);
  return { id, owner: isGlobal ? undefined : (reader as KindKey).params[0] };
}

function readerOf(turn: ActiveTurn): Reader {
  const { currentKey } = turn.entered;
  const name = currentKey === undefined ? turn.code.constructing : turn.knownName(currentKey);
  return (name === undefined ? undefined : turn.keys!.kinds.keyOf(name)) ?? "named";
}

/** Subclasses inherit lists, so several kinds may have the same one. */
function listFor(kinds: Kinds, definition: ListDefinition, reader: Reader, isUndivided: boolean): DeclaredList {
  const declared = declaredAs(kinds, definition);
  const readable = declared.filter((list) => (isUndivided && list.isGlobal) || mayRead(reader, list));
  if (readable.length === 1) return readable[0]!;
  if (readable.length > 1)
    throw listRefused(
      `${readable.map(({ id }) => id).join(" and ")} are the same list`,
      "Declare the list in each class.",
    );
  const [list] = declared;
  if (list === undefined) throw listOfNoKind();
  const who = reader === "named" ? "a named service" : `a key of ${reader.kind.path}`;
  if (list.isGlobal)
    throw listRefused(
      `${who} cannot read the global list ${list.id}`,
      "Read it in a named service, and call that service. In an app without tenants, write app({ version, parts: false }).",
    );
  throw listRefused(
    `${who} cannot read the list ${list.id}, which belongs to each key of ${list.kind.owner!.path}`,
    "Call the owner, or declare a second list with { global: true } and read that in a named service.",
  );
}

/** A retired module has its own copy of a list, which stands for the declared one while both have one function. */
function declaredAs(kinds: Kinds, definition: ListDefinition): DeclaredList[] {
  const all = [...kinds.lists.values()];
  const exact = all.filter((list) => list.definition === definition);
  if (exact.length > 0) return exact;
  const alike = all.filter((list) => list.definition.isGlobal === definition.isGlobal);
  const sameText = alike.filter((list) => hashOfFunction(list.definition) === hashOfFunction(definition));
  return sameText.length > 0 ? sameText : alike.filter((list) => haveSameStamp(list.definition, definition));
}

/** Who reads a list: the key of a kind or a named service. */
type Reader = KindKey | "named";

/** The rule is the same in a node in one piece as in parts, so dividing a node breaks no program. */
function mayRead(reader: Reader, { isGlobal, kind }: DeclaredList): boolean {
  if (isGlobal) return reader === "named";
  return typeof reader === "object" && (reader.kind.owner ?? reader.kind) === kind.owner;
}

export function listRefused(message: string, remedy: string): MaceKenError {
  return new MaceKenError("MK_LIST_REFUSED", message, { remedy });
}
