/**
 * Interns names that occur often in messages: of services, methods and properties. The same bytes then give the same
 * string each time, which the engine has already hashed and made a property key. A new name replaces an old one, so the
 * table does not grow.
 */
const slotCount = 512;
const names: string[] = new Array<string>(slotCount).fill("");

function slotOf(bytes: Uint8Array, at: number, length: number): number {
  return (
    (length * 7 + bytes[at]! * 31 + bytes[at + (length >> 1)]! * 17 + bytes[at + length - 1]! * 131) & (slotCount - 1)
  );
}

/** Returns the name in these bytes, one for each character, if it is remembered. `length` is at least 1. */
export function repeatedName(bytes: Uint8Array, at: number, length: number): string | undefined {
  const name = names[slotOf(bytes, at, length)]!;
  if (name.length !== length) return undefined;
  for (let i = 0; i < length; i++) if (name.charCodeAt(i) !== bytes[at + i]) return undefined;
  return name;
}

export function rememberName(bytes: Uint8Array, at: number, name: string): void {
  names[slotOf(bytes, at, name.length)] = name;
}
