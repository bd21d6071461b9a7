/** The rule of base/options.ts for a web page, where each byte counts: types are results of `typeof`, and all names are listed as the hint. */

/** Throws a TypeError with the code MK_USAGE for an unknown name or a wrong type. */
export function validatePageOptions(what: string, options: object, types: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(options)) {
    const type = Object.hasOwn(types, name) && types[name];
    const given = Array.isArray(value) ? "array" : value === null ? "null" : typeof value;
    if (value === undefined || type === "any" || (type && type.includes(given))) continue;
    const message = type
      ? `\`${name}\` of ${what} must have the type ${type}`
      : `${what} has no option "${name}", only ${Object.keys(types).join(", ")}`;
    throw Object.assign(new TypeError(message), { code: "MK_USAGE" });
  }
}
