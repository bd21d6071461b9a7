/**
 * The SQL function `ref_params`, which returns the parameters of the key at an address, and NULL for any other text. It decodes the
 * names of base/service-key.ts by rewriting them as a JSON array. It is a macro, because older versions of DuckDB cannot call JavaScript.
 */

const rewrites: readonly (readonly [pattern: string, replacement: string])[] = [
  [String.raw`\.--`, '","'],
  [String.raw`\.-(ud[89ab][0-9a-f]{2})\.-(ud[c-f][0-9a-f]{2})`, String.raw`\\\1\\\2`],
  // As in the tables, half of a surrogate pair becomes the text of its escape.
  [String.raw`\.-(ud[89a-f][0-9a-f]{2})`, String.raw`\\\\\1`],
  [String.raw`\.-(u[0-9a-f]{4})`, String.raw`\\\1`],
  [String.raw`\.-([0-9a-f]{2})`, String.raw`\\u00\1`],
];

/** An address in a JSON column has quotes. */
const name = String.raw`nullif(regexp_extract(address::VARCHAR, '^"?[\w.-]+/([\w.-]+)"?$', 1), '')`;
/** Both `orgs.--acme.--tickets.--17` and its short form `tickets.--acme.--17` become `acme.--17`. */
const params = String.raw`regexp_replace(regexp_replace(${name}, '^.*?\.--', ''), '\.--.*\.--', '.--')`;
const items = rewrites.reduce((text, [from, to]) => `regexp_replace(${text}, '${from}', '${to}', 'g')`, params);

export const createRefParams = `CREATE MACRO ref_params(address) AS from_json('["' || ${items} || '"]', '["VARCHAR"]')`;
