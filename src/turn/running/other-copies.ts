/**
 * Functions of an older copy of maceken do not know the turns of this one, and say that no turn runs. This file says why.
 */
import { MaceKenError } from "../../base/error.ts";
import { noteCopyOf, oneCopyRemedy } from "../../base/other-copy.ts";

const isPrototypeOf = Object.prototype.isPrototypeOf;

/** `error`: one that was thrown in a turn. Returns it, or another one with the true cause. */
export function withTrueCause(error: unknown): unknown {
  if (!(error instanceof MaceKenError) || error.code !== "MK_NO_TURN") return error;
  if (isPrototypeOf.call(MaceKenError.prototype, error)) return error;
  noteCopyOf(error);
  const message = `${error.message} of that copy of maceken: the node runs with another one`;
  const { stack } = error;
  return Object.assign(new MaceKenError("MK_NO_TURN", message, { remedy: oneCopyRemedy() }), { stack });
}
