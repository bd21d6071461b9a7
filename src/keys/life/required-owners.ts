/**
 * `needsOwner`: like a foreign key, it lets a key be made only while its owner exists. The check is part of the turn that makes the key, and an
 * owner is always in the same part, so nothing can come in between. Keys that exist already are not checked.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName, nameOfPath } from "../../base/service-key.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { prefixBelow } from "../../service/kinds.ts";
import { requireEntry } from "../../service/message-table.ts";
import { LiveRead, topics } from "../../turn/state/live-reads.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";

/** Undefined if the key is neither awake nor entered. The caller of a direct call may have made the owner in this turn, or have ended it. */
function existsInTurn({ state, entered }: ActiveTurn, name: string): boolean | undefined {
  const key = entered.findByName(name, state.keyed!);
  return key === undefined ? state.keyed!.has(name) || undefined : key.fate === "kept";
}

/** Reads names only until it finds a key. The index lacks the keys that this turn has made. Errors: MK_LOG_DAMAGED. */
export function hasKeysBelow(turn: ActiveTurn, { kinds, allNames }: KeyIndexes, service: object): boolean {
  const owner = turn.knownName(service)!;
  const key = kinds.keyOf(owner);
  const below = key === undefined ? [] : kinds.below(key.kind);
  // A call may outlive its key, whose name may have a new owner by now.
  const isLeaving = turn.state.ended?.has(service) === true || turn.entered.isErasing(owner, kinds);
  if (below.length === 0 || isLeaving) return false;
  const isKeptBelow = ({ name, fate }: EnteredKey): boolean =>
    fate === "kept" && name !== undefined && name !== owner && kinds.ownerOf(name) === owner;
  if (turn.entered.all.some(isKeptBelow)) return true;
  for (const kind of below)
    for (const name of allNames.withPrefix(kind, prefixBelow(kind, key!.params[0]!)))
      if (existsInTurn(turn, name) !== false) return true;
  return false;
}

/** For a request that would make its key. Does not wake the owner. Errors: MK_NO_SUCH_KEY; MK_LOG_DAMAGED. */
export function requireOwner(turn: ActiveTurn, { kinds, sleepers }: KeyIndexes, request: RequestMessage): void {
  const key = kinds.keyOf(request.service);
  if (key?.kind.needsOwner !== true) return;
  const owner = kinds.ownerName(key)!;
  // The answer of a live query changes when the owner comes or goes.
  if (turn.request.mustRead instanceof LiveRead) turn.liveReads.subscribe(turn.request.mustRead, topics.key(owner));
  // An owner leaves the tables in the first turn of its erasure, and cannot return before the last.
  if (existsInTurn(turn, owner) ?? sleepers.find(owner, turn) !== undefined) return;
  // As for any key that does not exist, an unknown message is the better explanation.
  const { sender } = request;
  if (sender.kind !== "self" || sender.name === undefined) requireEntry(request, key.kind.type);
  const path = formatName(request.service);
  // An owner with `wasUnnamed` is stored without the name of its kind.
  const ownerPath = formatName(nameOfPath([key.kind.owner!.name, key.params[0]]));
  throw new MaceKenError("MK_NO_SUCH_KEY", `there is no key ${path}, and its owner ${ownerPath} does not exist`, {
    remedy: `Check the owner in the address, or create it first: the kind ${key.kind.path} has \`needsOwner\`${key.kind.given.needsOwner === true ? "" : " by default"}.`,
  });
}
