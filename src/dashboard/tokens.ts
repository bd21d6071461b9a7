/** Keeps the tokens that the user types: until the tab is closed, or in the browser until they sign out, if they choose that. */
import { tokenProblem } from "../node/http/admin-token.ts";

const prefix = "maceken token";

/** A token belongs to one address, because several nodes may be mounted on one origin. */
function keyOf(address: string): string {
  return `${prefix} at ${address}`;
}

/** No node has a token that a browser cannot send, or that makes the headers too large for a server. */
export function canBeToken(text: string): boolean {
  return tokenProblem(text) === undefined && text.length <= 4_096;
}

export function tokenAt(address: string): string | undefined {
  const token = sessionStorage.getItem(keyOf(address)) ?? localStorage.getItem(keyOf(address)) ?? "";
  return canBeToken(token) ? token : undefined;
}

export function isRemembered(address: string): boolean {
  return localStorage.getItem(keyOf(address)) !== null;
}

export function hasTokens(): boolean {
  return [sessionStorage, localStorage].flatMap(Object.keys).some((key) => key.startsWith(prefix));
}

export function keepToken(address: string, token: string, remember: boolean): void {
  (remember ? sessionStorage : localStorage).removeItem(keyOf(address));
  (remember ? localStorage : sessionStorage).setItem(keyOf(address), token);
}

/** Without an address, it forgets those of all nodes. */
export function forgetTokens(address?: string): void {
  for (const storage of [sessionStorage, localStorage])
    for (const key of Object.keys(storage))
      if (address === undefined ? key.startsWith(prefix) : key === keyOf(address)) storage.removeItem(key);
}
