/** Formats a field as a step of a path in the state. The dashboard's page uses this file too, so it imports nothing. */

const identifier = /^#?[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;

/** A field as a step of a path. */
export function fieldText(name: string): string {
  return identifier.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}
