/**
 * Judges at the end of the first turn whether new code harms the stored data. Certain harm refuses the start; likely harm,
 * and harm that an earlier start has done already, become warnings. heap/loading/field-risks.ts and
 * turn/work/outdated-arguments.ts find the facts.
 */
import { MaceKenError } from "../../base/error.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { childrenOfObject } from "../../heap/heap.ts";
import type { FieldRisk, FoundRisk } from "../../heap/loading/field-risks.ts";
import { maxArguments, minArguments, type ParameterList } from "../../service/parameters.ts";
import type { ArgumentProblem, OutdatedArguments } from "../../turn/work/outdated-arguments.ts";
import { labelsOfRoot, type NodeState } from "../../turn/state/node-state.ts";
import type { UpgradeWarning } from "./upgrade-facts.ts";

/** Errors: MK_FIELD_HIDES_MEMBER. */
export function judgeHarm(
  state: NodeState,
  fields: readonly FoundRisk[],
  work: readonly OutdatedArguments[],
): UpgradeWarning[] {
  const risks = reachableRisks(state, fields);
  requireNoCertainHarm(risks);
  return distinct([...risks.map(fieldWarning), ...work.filter((each) => each.remains()).map(workWarning)]);
}

/** Errors: MK_FIELD_HIDES_MEMBER. */
export function requireNoCertainHarm(risks: readonly FieldRisk[]): void {
  const certain = distinct(risks.filter((risk) => risk.kind === "hiding" && risk.isNew).map(fieldWarning));
  if (certain.length > 0) {
    const list = certain.map(({ message }) => message);
    throw new MaceKenError("MK_FIELD_HIDES_MEMBER", list.join("; "), { details: list, remedy: certain[0]!.remedy });
  }
}

export function distinct(warnings: readonly UpgradeWarning[]): UpgradeWarning[] {
  return [...new Map(warnings.map((warning) => [warning.message, warning])).values()];
}

/**
 * Only reachable objects count: a loader also has those that became garbage since the last snapshot, and `upgraded` may
 * have replaced others. The search ends when each risk has been seen in one object.
 */
function reachableRisks(state: NodeState, found: readonly FoundRisk[]): FieldRisk[] {
  if (found.length === 0) return [];
  const unseen = new Map(found.map(({ risk, objects }) => [risk, new Set(objects)]));
  // Iterating a Set also visits what is added meanwhile.
  const reached = new Set<object>();
  const add = (value: unknown): void => {
    if (typeof value !== "object" || value === null || reached.has(value)) return;
    reached.add(value);
    for (const [risk, objects] of unseen) if (objects.has(value)) unseen.delete(risk);
  };
  const addAll = (children: Iterable<[string, unknown]>): void => {
    for (const [, value] of children) {
      if (unseen.size === 0) return;
      add(value);
    }
  };
  addAll(labelsOfRoot(state));
  // Suspended and held calls go on with their variables.
  add(state.suspended);
  for (const object of reached) {
    if (unseen.size === 0) break;
    addAll(childrenOfObject(object));
  }
  return found.map(({ risk }) => risk).filter((risk) => !unseen.has(risk));
}

export function fieldWarning(risk: FieldRisk): UpgradeWarning {
  const type = shortName(risk.className);
  const declare = (from: string, to: string | null): string =>
    `\`static renamedFields = { ${/^[\w$]+$/.test(from) ? from : JSON.stringify(from)}: ${JSON.stringify(to)} }\``;
  switch (risk.kind) {
    case "hiding": {
      const { field, member, isNew } = risk;
      return {
        kind: "field-hides-member",
        message: `the stored field ${type}.${field} hides the ${member} of that name, which therefore never runs for stored objects`,
        remedy: isNew
          ? `In ${type}, move the value to another field with ${declare(field, `#${field}`)}, or write null there to delete it. You can also delete the property in \`upgraded\`.`
          : `Check the values that depend on it. Then delete it with ${declare(field, null)} in ${type}, or in \`upgraded\`.`,
      };
    }
    case "replaced": {
      const { gone, added } = risk;
      return {
        kind: "field-replaced",
        message: `${type} has lost ${gone.join(", ")} and gained ${added.join(", ")}: if this is a rename, the stored values are not carried over`,
        remedy: `To rename, write ${declare(gone[0]!, added[0]!)} in ${type}. If the fields are unrelated, write null in place of the new name, which deletes the old field.`,
      };
    }
    case "blocked":
      return {
        kind: "field-not-renamed",
        message: `${type}.${risk.field} is not renamed in stored objects that have ${risk.to} too`,
        remedy: `Merge the values and delete ${risk.field} in \`upgraded\`, or delete it with ${declare(risk.field, null)}.`,
      };
    case "retyped":
      return {
        kind: "field-type-changed",
        message: `${type}.${risk.field} is initialised with ${withArticle(risk.declared)} now, but stored objects keep ${withArticle(risk.stored)} there`,
        remedy:
          risk.declared === "function"
            ? "Functions cannot be stored. Write a method, and delete the stored field with `renamedFields`."
            : "Raise the app's version, and convert the stored values in `upgraded`.",
      };
  }
}

function withArticle(kind: string): string {
  return `${kind === "array" ? "an" : "a"} ${kind}`;
}

export function workWarning({ work, target, problem, count, before, now }: ArgumentProblem): UpgradeWarning {
  if (problem === "yields" || problem === "returns")
    return {
      kind: "parameters-changed",
      message:
        problem === "yields"
          ? `${work} is to give one result, but ${target} is an async generator now, so it will fail`
          : `${work} is to yield values, but ${target} is no longer an async generator, so it will fail`,
      remedy: "Use a new name, and keep the old effect until this work is done.",
    };
  const stored = `${work} has ${count} stored ${count === 1 ? "argument" : "arguments"} for ${target}`;
  const change =
    problem === "moved"
      ? `whose parameters have changed from ${listText(before!)} to ${listText(now)}`
      : problem === "missing"
        ? `which now needs ${minArguments(now)}: ${listText(now)}`
        : `which now takes ${maxArguments(now)}: ${listText(now)}`;
  return {
    kind: "parameters-changed",
    message: `${stored}, ${change}`,
    remedy:
      "Keep the old parameters, and add new ones at the end with default values. Or use a new name, and keep the old function until this work is done.",
  };
}

function listText(parameters: ParameterList): string {
  return `(${parameters.map((each) => each.replace(/^(?=\??$)/, "_")).join(", ")})`;
}
