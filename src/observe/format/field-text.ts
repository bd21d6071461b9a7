/** How paths in a state name a field. Also for the dashboard's page, so it imports nothing. */

const identifier = /^#?[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;

/** A field as a step of a path. */
export function fieldText(name: string): string {
  return identifier.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}
