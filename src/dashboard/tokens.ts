/** Keeps the tokens that the user types: until the tab is closed, or in the browser until they sign out, if they choose that. */
const prefix = "maceken token";

/** A token belongs to one address, because several nodes may be mounted on one origin. */
function keyOf(address: string): string {
  return `${prefix} at ${address}`;
}

export function tokenAt(address: string): string | undefined {
  return sessionStorage.getItem(keyOf(address)) ?? localStorage.getItem(keyOf(address)) ?? undefined;
}

export function isRemembered(address: string): boolean {
  return localStorage.getItem(keyOf(address)) !== null;
}

export function hasRememberedTokens(): boolean {
  return Object.keys(localStorage).some((key) => key.startsWith(prefix));
}

export function keepToken(address: string, token: string, remember: boolean): void {
  (remember ? sessionStorage : localStorage).removeItem(keyOf(address));
  (remember ? localStorage : sessionStorage).setItem(keyOf(address), token);
}

export function forgetTokens(): void {
  for (const storage of [sessionStorage, localStorage])
    for (const key of Object.keys(storage)) if (key.startsWith(prefix)) storage.removeItem(key);
}
