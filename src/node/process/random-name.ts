/** A name of 96 random bits, which nobody can guess. */
export function randomName(encoding: "hex" | "base64url"): string {
  return process.getBuiltinModule("node:crypto").randomBytes(12).toString(encoding);
}

export function randomUint32(): number {
  return process.getBuiltinModule("node:crypto").randomInt(2 ** 32);
}
