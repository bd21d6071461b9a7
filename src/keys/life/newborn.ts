/** Decides whether a message may make its key, and whether the key is kept at the end of that turn. If it is not, the whole turn is undone. */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { Heap } from "../../heap/heap.ts";
import { UnstoredImage } from "../../heap/images/unstored-image.ts";
import { entryOf, requireEntry } from "../../service/message-table.ts";
import type { MessageEntry, ServiceClass } from "../../service/messages.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { EnteredKey, NewKey } from "../../turn/current/entered-keys.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import { shellWord } from "../../base/visible-text.ts";

const creatingMessages = new WeakMap<ServiceClass, readonly string[]>();

function creatingMessagesOf(type: ServiceClass): readonly string[] {
  return Object.keys(type.messages ?? {}).filter((name) => entryOf(type, name)?.creates === true);
}

/** For a key that does not exist. Errors: MK_NO_SUCH_KEY if the class has messages with `creates`, and this is none of them. */
export function requireCreating(type: ServiceClass, request: RequestMessage): void {
  const creating = creatingMessages.getOrInsertComputed(type, creatingMessagesOf);
  if (creating.length === 0) return;
  // A service may send itself any of its methods. For other senders, an unknown message is the better explanation.
  const isToItself = request.sender.kind === "self" && request.sender.name !== undefined;
  if (!isToItself) requireEntry(request, type);
  if (creating.includes(request.method)) return;
  throw new MaceKenError("MK_NO_SUCH_KEY", `there is no key ${formatName(request.service)}`);
}

export function addKey({ state, outputs }: ActiveTurn, name: string, service: object): void {
  state.keyed!.set(name, service);
  if (state.pausedOwners?.has(name) !== true) return;
  const owner = formatName(name);
  outputs.note(
    "warn",
    `${owner} is new, but effects are paused for that name, perhaps for an earlier owner. They wait until they are resumed`,
    { remedy: `If the pause is not meant for it: maceken effects resume DIR --owner ${shellWord(owner)}` },
  );
}

/** A keyed service that the running turn has made for its own request. */
export class Newborn implements NewKey {
  readonly key: EnteredKey;
  readonly isSelfContained: boolean;
  readonly #turn: ActiveTurn;
  /** The service as `born()` has left it. Undefined if the key is kept in any case. */
  readonly #content: UnstoredImage | undefined;
  readonly #isReadOnly: boolean;
  /** Whether the constructor or `born()` has sent a message or asked for an effect. */
  readonly #hasSent: boolean;
  readonly #changeCount: number;

  /**
   * Make it after `born()`, and before the handler runs. `entry`: that of the first message. `firstDirty`: how many objects were dirty
   * before the constructor ran.
   */
  constructor(turn: ActiveTurn, heap: Heap, key: EnteredKey, entry: MessageEntry | undefined, firstDirty: number) {
    this.#turn = turn;
    this.#isReadOnly = entry?.readOnly === true;
    this.#content =
      entry?.creates === true && !this.#isReadOnly ? undefined : new UnstoredImage(heap, key.service, firstDirty);
    this.key = key;
    this.#hasSent = turn.sends.count > 0;
    this.isSelfContained = heap.dirty.count === firstDirty && turn.startedCount === 0 && turn.outputs.isEmpty;
    this.#changeCount = turn.countOwnChanges();
  }

  get objects(): readonly object[] {
    return [...(this.#content?.objects ?? [])];
  }

  /** Whether the service, or something else that its constructor or `born()` has written, differs from how they left it. Undefined if that is not known. */
  isChanged(): boolean | undefined {
    return this.#content?.isChanged();
  }

  /** A message with `creates` always keeps its key, one with `readOnly` never, and any other if it does something. */
  isKept(): boolean {
    const { outputs, entered } = this.#turn;
    // A deferred message needs the service whose guard it waits for, even if it will only read.
    if (outputs.deferredIds.length > 0) return true;
    if (this.#isReadOnly) return false;
    if (entered.hasRemovals || entered.hasWritingCalls || this.#hasSent) return true;
    if (this.#turn.countOwnChanges() > this.#changeCount) return true;
    return this.isChanged() !== false;
  }
}
