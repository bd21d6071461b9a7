// The login. Each organisation has a random access key, and its ID is a hash of that key, so the node stores no secret.
// Replace `userOf` with your own login: it only has to say which organisation the user belongs to.
import { createHash } from "node:crypto";

export interface User {
  readonly id: string;
  readonly org: string;
}

export function userOf(request: Request): User | undefined {
  const accessKey = /^Bearer ([0-9a-f-]{36})$/.exec(request.headers.get("authorization") ?? "")?.[1];
  if (accessKey === undefined) return undefined;
  const org = orgOf(accessKey);
  return { id: org, org };
}

export function orgOf(accessKey: string): string {
  return createHash("sha256").update(accessKey).digest("hex").slice(0, 32);
}
