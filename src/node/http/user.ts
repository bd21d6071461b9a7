/** Users as programs name them: what `authenticate` returned, or what `node.client` was given. */
import { MaceKenError } from "../../base/error.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import { copyValue } from "../../turn/state/payload.ts";

/** A node keeps the id with each key. Longer ones, such as tokens, are kept as a digest. */
const maxIdLength = 64;

/** A copy that can be stored with the request. Errors: MK_USAGE if it has no `id`, MK_VALUE_NOT_SENDABLE. */
export function callerOf(user: unknown): Caller {
  const id = typeof user === "object" && user !== null ? (user as { id?: unknown }).id : user;
  if (typeof id !== "string" || id === "")
    throw new MaceKenError(
      "MK_USAGE",
      `a user is a text that is not empty, or an object with such a text as \`id\`${typeof id === "number" ? ": write String(id) for a number" : ""}`,
    );
  return { user: copyValue(user, "the user"), id: id.length <= maxIdLength ? id : `sha256 ${digestOf(id)}` };
}

export function digestOf(text: string): string {
  return process.getBuiltinModule("node:crypto").createHash("sha256").update(text).digest("base64url");
}
