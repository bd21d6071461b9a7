// Random tokens, and the hashes of tokens and passwords.
import { createHash, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { Rejection } from "maceken";

export const newToken = (): string => randomBytes(24).toString("base64url");
export const hashToken = (token: string): string => createHash("sha256").update(token).digest("base64url");

const cost = { N: 2 ** 14, r: 8, p: 5 };
let previous: Promise<unknown> = Promise.resolve();
let waiting = 0;

/** Hashes one password at a time, so that a burst of logins leaves the other cores to the node. */
export async function hashPassword(password: string, salt = newToken()): Promise<string> {
  if (waiting >= 100) throw new Rejection("The server is busy. Try again.");
  const derive = () =>
    new Promise<Buffer>((resolve, reject) =>
      scrypt(password.normalize(), salt, 32, cost, (error, key) => (error ? reject(error) : resolve(key))),
    );
  waiting++;
  const key = previous.then(derive, derive).finally(() => waiting--);
  previous = key;
  return `${salt}.${(await key).toString("base64url")}`;
}

/** Does the same work if `hash` is empty, as it is for an unknown user. */
export async function isPassword(password: string, hash: string): Promise<boolean> {
  const given = await hashPassword(password, hash.split(".")[0]);
  return given.length === hash.length && timingSafeEqual(Buffer.from(given), Buffer.from(hash));
}
