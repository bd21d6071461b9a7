// Passwords and tokens. The routes call these functions, so no turn waits for a slow hash, and only hashes reach the log.
import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";

const cost = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 * 2 ** 20 };

export function hashPassword(password: string, salt = randomBytes(16).toString("hex")): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, 32, cost, (error, hash) =>
      error ? reject(error) : resolve(`${salt}:${hash.toString("hex")}`),
    );
  });
}

/** Takes as long for an unknown user, who has no hash. */
export async function isPassword(password: string, hash: string | undefined): Promise<boolean> {
  const computed = await hashPassword(password, hash?.split(":")[0]);
  return hash !== undefined && timingSafeEqual(Buffer.from(computed), Buffer.from(hash));
}

export function newToken(): string {
  return randomBytes(32).toString("base64url");
}

export function sessionOf(token: string): string {
  return createHash("sha256").update(token).digest("base64url");
}
