/**
 * Reconstructs the awaits of a function that a release before 0.6.0 has described. Such a release has stored only hashes,
 * which cover the `try` blocks and loops around each await. So this file undoes possible edits of the new version's
 * awaits, and hashes the results in the old way (compile/awaits/await-sites.ts). An equal hash proves what the old code was.
 */
import type { AwaitHints, AwaitSite, StoredAwaits } from "../../base/frame-class.ts";
import { contentHash } from "../../base/hash.ts";
import type { CodeAwait, CodeBlock, CodeVersion } from "./code-version.ts";
import { identifierText, variablesInSite } from "./older-names.ts";
import type { FunctionRenames } from "./renamed-names.ts";

/** The blocks around an await, each with the text that was hashed for it. */
type Nesting = readonly (CodeBlock & { readonly text: string })[];

/** The search tries this many nestings for an await. That covers three edits of the blocks around it, and usually more. */
const maxNestings = 2_000;

const tryBlocks: Nesting = [
  { kind: "try", code: "catch", traits: [], text: "try catch" },
  { kind: "try", code: "finally", traits: [], text: "try finally" },
  { kind: "try", code: "finally", traits: [], text: "try catch finally" },
];

/** How the outline of a call begins that has a time limit. */
const timeLimits: readonly string[] = ["(ThisExpression).turn.within", '(Identifier name:"turn").within'];

const hashOf = (...texts: readonly string[]): string => contentHash(texts.join("\n")).slice(0, 12);
const textsOf = (nesting: Nesting): string[] => nesting.map(({ text }) => text);

/** `inner`: the number of the stored function among the inner functions. */
export function reconstructVersion(
  { sites, calls }: StoredAwaits,
  inner: number,
  current: ReadonlyMap<CodeAwait, AwaitHints>,
  renames: FunctionRenames,
): CodeVersion {
  const nestings = formerNestings(current, renames);
  const expressions = new Map<string, Pick<CodeAwait, "code" | "call" | "limited">>();
  const outlines = new Map<string, string>();
  for (const [{ code, call, limited }, hints] of current) {
    for (const [index, expression] of hints.expressions.entries())
      for (const text of formerTexts(expression, renames))
        expressions.set(text, { code, call, limited: index === 0 ? limited : code });
    const forms = [...hints.calls, ...timeLimits.map((limit) => `${limit}(${hints.calls.at(-1)})`)];
    for (const text of forms.flatMap((each) => formerTexts(each, renames))) outlines.set(hashOf(text), call);
  }
  const possible = calls.length === 0 ? [...nestings.keys()] : new Set(calls.map(([, , , blocks]) => blocks));
  const keys = new Map<string, { nesting: Nesting; expression: string }>();
  for (const nesting of Array.from(possible, (blocks) => nestings.get(blocks)))
    for (const expression of expressions.keys())
      if (nesting !== undefined) keys.set(hashOf(...textsOf(nesting), expression), { nesting, expression });

  const awaits = sites.map((site, index): CodeAwait => {
    const [at, key] = site;
    const [hash] = key.split(" ") as [string];
    const [, , call = hash, blocks = hash] = calls.find((each) => each[0] === at) ?? [];
    const known = keys.get(hash);
    const nesting = hasEqualsElsewhere(site, sites) ? undefined : (known?.nesting ?? nestings.get(blocks));
    const isInCatch = nesting?.some(({ kind, code }) => kind === "fixed" && code === "catch") === true;
    return {
      ...(known === undefined
        ? { code: hash, limited: hash, call: outlines.get(call) ?? call }
        : expressions.get(known.expression)!),
      kind: "await",
      index,
      inner,
      at,
      before: new Uint8Array(index).fill(1),
      // A loop that declares a variable of the old frame is not new.
      blocks: nesting?.map((each) => ({ ...each, traits: variablesInSite(site) })) ?? [
        { kind: "fixed", code: blocks, traits: [] },
      ],
      conditions: new Map(),
      catches: isInCatch ? [0] : [],
      ...(isInCatch && { inCatch: 0 }),
    };
  });
  return { points: awaits, awaits, hasFlow: false };
}

/** Whether the key counts equal awaits of another inner function, which the stored sites do not include. */
function hasEqualsElsewhere([, key]: AwaitSite, sites: readonly AwaitSite[]): boolean {
  const [hash, , count = "1"] = key.split(/[ /]/) as [string, string?, string?];
  return sites.filter(([, other]) => other.startsWith(hash)).length < Number(count);
}

/** The text, and the same with the old names of renamed functions. */
function formerTexts(text: string, renames: FunctionRenames): string[] {
  const undo = (now: string, [from, to]: FunctionRenames[number]): string =>
    now.replaceAll(identifierText(to), () => identifierText(from)).replaceAll(`.${to}(`, () => `.${from}(`);
  return [...new Set([text, renames.reduce(undo, text), ...renames.map((each) => undo(text, each))])];
}

/** The nestings from which those of the new awaits may have come, by their hashes. Searches breadth first. */
function formerNestings(current: ReadonlyMap<CodeAwait, AwaitHints>, renames: FunctionRenames): Map<string, Nesting> {
  const all = new Map<string, Nesting>();
  const distinct = new Map(Array.from(current, (entry) => [entry[1].blocks.join("\n"), entry]));
  for (const [{ blocks }, hints] of distinct.values()) {
    const start = blocks.map(({ kind, code, traits }, index) => ({ kind, code, traits, text: hints.blocks[index]! }));
    const found = new Map<string, Nesting>([[hashOf(...hints.blocks), start]]);
    for (const nesting of found.values()) {
      if (found.size >= maxNestings) break;
      for (const each of neighboursOf(nesting, renames)) found.set(hashOf(...textsOf(each)), each);
    }
    for (const [hash, nesting] of found) if (!all.has(hash)) all.set(hash, nesting);
    all.set(hashOf(...hints.blocks), start);
  }
  return all;
}

function* neighboursOf(nesting: Nesting, renames: FunctionRenames): Iterable<Nesting> {
  yield nesting.filter(({ kind }) => kind === "fixed");
  for (const [index, block] of nesting.entries()) {
    if (block.kind !== "fixed") yield nesting.toSpliced(index, 1);
    const texts = block.text.startsWith("catch") ? ["catch", "catch finally"] : formerTexts(block.text, renames);
    for (const text of texts) if (text !== block.text) yield nesting.with(index, { ...block, text });
  }
  for (let index = 0; index <= nesting.length; index++)
    for (const block of tryBlocks) yield nesting.toSpliced(index, 0, block);
}
