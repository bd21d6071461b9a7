/**
 * Finds a variable whose meaning may have changed, as from euros to cents: its definition before an await is another
 * one, and so is a statement that uses it afterwards. A suspended call would combine the old value with the new use.
 */
import type { FunctionFlow } from "../../base/frame-class.ts";
import { type CodeAwait, type CodePoint, type CodeVersion, haveContraryGuards, precedes } from "./code-version.ts";

/** An await with its function. `names`: those of the flow, as the new version spells them. */
export interface AwaitInFlow {
  readonly at: CodeAwait;
  readonly version: CodeVersion;
  readonly flow: FunctionFlow;
  readonly names: readonly string[];
}

interface Statement extends CodePoint {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /** The hashes of the helpers that it calls. */
  readonly helpers: string;
  /** For a test, which has the code of its negation, the first statement of each branch. */
  readonly ifTrue: string | undefined;
  readonly ifFalse: string | undefined;
}

/** The statements that give a variable its value at the await, and those that have it afterwards. */
type Usage = Readonly<Record<"definitions" | "uses", readonly Statement[]>>;

export function findRedefinedVariable(old: AwaitInFlow, current: AwaitInFlow): string | undefined {
  const before = usagesAt(old);
  const redefined = new Set<string>();
  for (const [name, now] of usagesAt(current)) {
    const was = before.get(name);
    if (was === undefined) continue;
    // A new `try` often adds a declaration with a literal, which the old definition then replaces.
    const isRedefined =
      lacking(was.definitions, now.definitions).length > 0 ||
      lacking(now.definitions, was.definitions).some(({ kind }) => kind !== "given") ||
      now.definitions.some(({ reads }) => reads.some((each) => redefined.has(each)));
    if (isRedefined) redefined.add(name);
    if (was.uses.length === 0 || now.uses.length === 0) continue;
    const changes = [lacking(was.uses, now.uses), lacking(now.uses, was.uses)];
    const isConverted = changes.flat().some(({ writes }) => writes.includes(name));
    const isUsedOtherwise = isConverted || changes.every(({ length }) => length > 0);
    // Helpers change for many reasons, so they count for only one of the two.
    if (isRedefined && (isUsedOtherwise || hasChangedHelper(was.uses, now.uses))) return name;
    if (isUsedOtherwise && hasChangedHelper(was.definitions, now.definitions)) return name;
  }
  return undefined;
}

function hasChangedHelper(olds: readonly Statement[], news: readonly Statement[]): boolean {
  return olds.some((old) => news.some(({ code, helpers }) => code === old.code && helpers !== old.helpers));
}

/** The statements that `others` do not have. A pattern stays the same if it only takes more or fewer properties. */
function lacking(statements: readonly Statement[], others: readonly Statement[]): Statement[] {
  const isSame = (a: Statement, b: Statement): boolean => {
    const arePatterns = a.writes.length > 0 && b.writes.length > 0 && a.writes.length !== b.writes.length;
    const isNegated = a.ifTrue !== a.ifFalse && a.ifTrue === b.ifFalse && a.ifFalse === b.ifTrue;
    return (a.code === b.code && !isNegated) || (arePatterns && a.reads.join() === b.reads.join());
  };
  return statements.filter((each) => !others.some((other) => isSame(each, other)));
}

/** For the variables that have a value at the await, in the order of the source. */
function usagesAt({ at, version, flow, names }: AwaitInFlow): Map<string, Usage> {
  const statementOf = (point: CodePoint): Statement => {
    const { term, writes = [] } = flow.points[point.index]!;
    const [, ...all] = term;
    const firstUnder = (outcome: number): string | undefined =>
      version.points.find(({ guard }) => guard === outcome)?.code;
    return {
      ...point,
      writes: writes.map((each) => names[each]!),
      reads: all.filter((each) => !writes.includes(each)).map((each) => names[each]!),
      helpers: all.map((each) => flow.callees[flow.names[each]!]).join(""),
      ifTrue: firstUnder(point.index),
      ifFalse: firstUnder(~point.index),
    };
  };
  // The points of inner functions are unordered too, so only contrary conditions rule a point out.
  const onPath = version.points.filter(
    (point) => precedes(point, at) || precedes(at, point) || !haveContraryGuards(point, at, version),
  );
  const usageOf = (variable: number): Usage => {
    const points = onPath.filter(({ index }) => flow.points[index]!.term.includes(variable));
    const definitions = points.filter(
      ({ index }) => index < at.index && flow.points[index]!.writes?.includes(variable),
    );
    // The next iteration of a loop runs its statements before the await too.
    const loops = at.blocks.flatMap(({ point = -1 }) => (point > (definitions.at(-1)?.index ?? 0) ? [point] : []));
    const uses = points.filter(({ index }) => index >= Math.min(at.index + 1, ...loops));
    return { definitions: definitions.map(statementOf), uses: uses.map(statementOf) };
  };
  const { variables } = flow.awaits.find(({ point }) => point === at.index)!;
  const withValues = variables.filter((variable) => variable >= 0).sort((a, b) => a - b);
  return new Map(withValues.map((variable) => [names[variable]!, usageOf(variable)]));
}
