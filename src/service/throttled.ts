/** The error with which an effect says that its provider takes no more requests for now. */
import { type DurationLike, durationRemedy, millisecondsOf } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { recogniseCopies } from "../base/other-copy.ts";
import { formatGiven } from "../base/visible-text.ts";
import { validateOptions } from "../base/options.ts";

const defaultAfterMs = 1_000;

/**
 * Throw this in an effect when the provider refuses a request because there are too many, as with status 429. No call of
 * the effect starts until `after` has passed. Then one call probes the provider, and the others follow if it is not throttled.
 * The call that has thrown is tried again, and that try does not count towards `tries`.
 * The pause holds in all parts of the node, and one of more than a second outlasts a restart. `maceken effects retry` ends it.
 *
 * With `{ certainlyDidNotRun: true }`, you state that this try has done none of its work, so it does not make `mayHaveRun` true.
 *
 * With `{ only: "key" }`, only the calls with the same `perKey` key wait, or without `perKey` those of the same owner. If `after` is
 * missing, NaN or not positive, the pause is one second. Throws MK_USAGE for any other value that is no length of time.
 * @example
 * effect(async ({ signal }, card: string) => {
 *   const { status, headers } = await fetch(`https://pay.example/${card}`, { signal });
 *   const afterMs = retryAfterMs(headers.get("retry-after"));
 *   if (status === 429) throw new Throttled(afterMs, { certainlyDidNotRun: true });
 * });
 */
export class Throttled extends Error {
  /** How long no call starts, in ms. */
  readonly afterMs: number;
  /** "key" if only the calls with the same key or owner wait. */
  readonly only: "key" | undefined;
  /** True if the try has done none of its work, and otherwise absent. */
  declare readonly certainlyDidNotRun?: boolean;

  constructor(
    after?: DurationLike,
    options?: { readonly only?: "key" | undefined; readonly certainlyDidNotRun?: boolean | undefined },
  ) {
    validateOptions("`Throttled`", options, { only: "key", certainlyDidNotRun: "a boolean" });
    const afterMs = validateAfter(after);
    super(`the provider takes no more requests for ${afterMs} ms`);
    this.afterMs = afterMs;
    this.only = options?.only;
    if (options?.certainlyDidNotRun === true) this.certainlyDidNotRun = true;
  }

  /** Always "Throttled". */
  override get name(): string {
    return "Throttled";
  }
}

recogniseCopies(Throttled, "Throttled");

function validateAfter(after: DurationLike | undefined): number {
  if (after === undefined || after === null) return defaultAfterMs;
  const ms = millisecondsOf(after);
  if (typeof after === "number" || ms >= 0) return ms > 0 ? ms : defaultAfterMs;
  throw new MaceKenError("MK_USAGE", `\`Throttled\` needs a length of time, not ${formatGiven(after)}`, {
    remedy: durationRemedy,
  });
}
