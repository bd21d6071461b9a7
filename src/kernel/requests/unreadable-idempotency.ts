/** Reports that the idempotency keys in the sorted files cannot be read, so that a request cannot be admitted (K10). */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import type { KernelContext } from "../contract/kernel-context.ts";

const noteIntervalMs = 60_000;

export class UnreadableIdempotency {
  readonly #ports: KernelContext;
  #noNoteBefore = 0;

  constructor(ports: KernelContext) {
    this.#ports = ports;
  }

  /** Tells the operator of a failed read, and returns the error for the caller. An earlier request with its key may have run. */
  reportFailure({ code, message, remedy, details }: MaceKenError): MaceKenError {
    const { clock } = this.#ports;
    if (clock.now >= this.#noNoteBefore) {
      this.#noNoteBefore = clock.now + noteIntervalMs;
      const text = `some idempotency keys cannot be read, so requests with them are refused: ${message}`;
      this.#ports.note({ level: "error", code, message: text, fields: { remedy } });
    }
    const text = `the node cannot tell whether this Idempotency-Key was used before, and has not run the request again: ${message}`;
    return new MaceKenError(code as ErrorCode, text, { remedy, details, certainlyDidNotRun: false });
  }
}
