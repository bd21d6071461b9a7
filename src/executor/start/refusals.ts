/** Collects the reasons for which a start is refused, so that the user can remove them all before the next try. */
import { MaceKenError } from "../../base/error.ts";

export class Refusals {
  readonly #errors: MaceKenError[] = [];

  add(...given: ConstructorParameters<typeof MaceKenError>): void {
    this.#errors.push(new MaceKenError(...given));
  }

  /** Returns undefined if the check refuses the start. */
  try<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.#errors.push(error);
      return undefined;
    }
  }

  /** Throws the first error. The others go into its remedy, because programs read its code and details. */
  throwIfAny(): void {
    const [first, ...others] = this.#errors;
    if (first === undefined) return;
    const further = others.map((error) => `The start is also refused with ${String(error)}. ${error.remedy}`);
    throw Object.assign(first, { remedy: [first.remedy, ...further].join("\n") });
  }
}
