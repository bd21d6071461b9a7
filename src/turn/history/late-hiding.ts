/** Applies the present rules to the stored turns of a history, which may have been recorded under other rules. */
import type { EffectState } from "../state/node-state.ts";
import { type HistoryRow, rowFlag, rowLayouts, typeOfRow } from "./history-rows.ts";
import type { HistoryRules, Subject } from "./history-rules.ts";
import { type Copy, hiddenCopy, isHidden, Secrets } from "./history-secrets.ts";
import { hiddenText } from "./history-values.ts";

export class LateHiding {
  readonly secrets: Secrets = new Secrets();
  readonly #rules: HistoryRules;
  readonly #key: string;
  readonly #node: string;
  /** By their IDs: the steps that have begun in the turns so far. */
  readonly #steps = new Map<unknown, { readonly subject: Subject; readonly hidesChanges: boolean }>();
  /** The turn belongs to a message that was recorded in full, and is hidden now. */
  #hidesChanges = false;

  constructor(rules: HistoryRules, key: string, node: string) {
    this.#rules = rules;
    this.#key = key;
    this.#node = node;
  }

  /** Changes the rows of one turn. Call it for the oldest turn first. */
  apply(rows: readonly HistoryRow[]): void {
    this.#hidesChanges = false;
    for (const row of rows) {
      const hasContent = row.length > 1 + rowLayouts[typeOfRow(row)].fields.length;
      const copy = this.#copy(row, hasContent ? row.at(-1) : undefined);
      if (copy === undefined || !hasContent || row[0] & rowFlag.error) continue;
      row[row.length - 1] = copy.value;
      if (copy.isCut) row[0] |= rowFlag.cut;
    }
    for (const row of rows) this.secrets.mask(row);
  }

  /** Call these for the arguments of waiting work, whose error may quote them. */
  noteMessage(name: string, args: unknown): void {
    this.secrets.copyInput(this.#member(name), args);
  }

  noteEffect({ name, args, secrets = [] }: EffectState): void {
    this.secrets.learn(secrets);
    this.secrets.copyInput(this.#rules.step(this.#key, name, undefined, this.#node), args);
  }

  /** Returns undefined if the row has nothing to hide. */
  #copy(row: HistoryRow, content: unknown): Copy | undefined {
    const type = typeOfRow(row);
    const value = row[0] & rowFlag.error ? undefined : content;
    if (type === "change") return this.#copyChange(row, content);
    if (type === "answer") return this.secrets.copyValue(this.#member(row[1]), value);
    if (type === "message" || type === "timer") {
      const subject = this.#member(row[1]);
      if (type === "message" && row[4] !== null && isHidden(this.#member("user"))) row[4] = hiddenText;
      this.#hidesChanges ||= isHidden(subject) && content !== hiddenText;
      return this.secrets.copyInput(subject, content);
    }
    const [, id, name, to] = row as [number, number, string, string];
    if (type === "result") {
      const step = this.#steps.get(id);
      this.#hidesChanges ||= step?.hidesChanges === true;
      return this.secrets.copyValue(step?.subject ?? this.#rules.anyStep(this.#key, name), value);
    }
    if (type !== "effect" && type !== "call" && type !== "wait") return undefined;
    const subject = this.#rules.step(this.#key, name, type === "call" ? to : undefined, this.#node);
    this.#steps.set(id, { subject, hidesChanges: this.#hidesChanges });
    return type === "wait" ? undefined : this.secrets.copyArguments(subject, content);
  }

  /** A path ends at its first hidden step, because the name of an entry may be the secret. */
  #copyChange(row: HistoryRow, content: unknown): Copy {
    const subject = this.#member(row[1]);
    const steps = subject.name.split(".");
    const hiddenAt = steps.findIndex((step, at) => subject.hides(step, steps.slice(0, at + 1).join(".")));
    if (hiddenAt < 0 && !this.#hidesChanges) return this.secrets.copyValue(subject, content, false);
    row[1] = steps.slice(0, this.#hidesChanges ? 1 : hiddenAt + 1).join(".");
    return hiddenAt < 0 ? hiddenCopy : this.secrets.copyValue(subject, content, true);
  }

  #member(name: unknown): Subject {
    return this.#rules.member(this.#key, name as string);
  }
}
