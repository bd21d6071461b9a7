/**
 * Unique names for incarnations, clients' sessions and directories. Loads node:crypto only at the first call: loading
 * it takes a tenth of a node's start, and a restart does not need it.
 */
function crypto(): typeof import("node:crypto") {
  return process.getBuiltinModule("node:crypto");
}

/** A name of 96 random bits, which nobody can guess. */
export function randomName(encoding: "hex" | "base64url"): string {
  return crypto().randomBytes(12).toString(encoding);
}

export function randomUint32(): number {
  return crypto().randomInt(2 ** 32);
}
