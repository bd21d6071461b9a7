/** The seed of all random tests: $MACEKEN_SEED, or a constant, so that one commit always runs the same tests. Only campaigns draw new seeds. */
const maxSeed = 2 ** 31 - 1;

/** Returns undefined if the variable is not set. */
export function parseSeed(text: string | undefined): number | undefined {
  if (text === undefined || text === "") return undefined;
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= 1 && number <= maxSeed) return number;
  throw new Error(`MACEKEN_SEED takes a whole number from 1 to ${maxSeed}, not ${JSON.stringify(text)}`);
}

export const givenSeed = parseSeed(process.env["MACEKEN_SEED"]);

export const seed = givenSeed ?? 1;

/** The first of `count` consecutive seeds. The default seed gives 1, and neighbouring seeds give ranges that do not overlap. */
export const firstSeedOf = (count: number): number => (((seed - 1) * count) % maxSeed) + 1;
