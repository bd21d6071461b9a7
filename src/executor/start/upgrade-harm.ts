/**
 * Judges at the end of the first turn whether new code harms the stored data. A loss that this start's change of code would cause
 * refuses it. Other harm, and harm that an earlier start has done already, become warnings. heap/loading/field-risks.ts and
 * turn/work/outdated-arguments.ts find the facts.
 */
import { MaceKenError } from "../../base/error.ts";
import { contentHash } from "../../base/hash.ts";
import { isOfLibrary, shortName } from "../../heap/classes/class-record.ts";
import type { FieldRisk, FoundRisk } from "../../heap/loading/field-risks.ts";
import { maxArguments, minArguments, type ParameterList } from "../../service/parameters.ts";
import type { ArgumentProblem, OutdatedArguments } from "../../turn/work/outdated-arguments.ts";
import { labelsOfRoot, type NodeState } from "../../turn/state/node-state.ts";
import type { UpgradeWarning } from "./upgrade-facts.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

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

/** `accepted`: the option `acceptLoss`. Errors: MK_UPGRADE_FAILED. */
export function requireNoLoss(warnings: readonly UpgradeWarning[], accepted: string | undefined): void {
  const losses = distinct(warnings).filter((each) => refuses(each, accepted));
  if (losses.length === 0) return;
  const list = losses.map(({ message }) => message);
  const words = [...new Set([accepted, ...losses.map(({ loss }) => loss)])].filter(Boolean).join();
  const accept = `To accept this loss instead, as in a rollback, add --accept-loss ${words} (in startNode, acceptLoss: "${words}").`;
  throw new MaceKenError("MK_UPGRADE_FAILED", `this code would lose or misread stored data: ${list.join("; ")}`, {
    details: list,
    remedy: [...new Set(losses.map(({ remedy }) => remedy)), accept, "The data are unchanged."].join(" "),
  });
}

export function refuses({ loss }: UpgradeWarning, accepted = ""): boolean {
  return loss !== undefined && !accepted.split(",").includes(loss);
}

/** The word names one change of the code, so it accepts no other if it stays in a command. */
function asLoss(warning: UpgradeWarning, change: string = warning.message): UpgradeWarning {
  return { ...warning, loss: contentHash(change).slice(0, 8) };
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
  // Suspended and held calls go on with their variables. Iterating a Set also visits what is added meanwhile.
  const reached = new Set<unknown>([...Array.from(labelsOfRoot(state), ([, value]) => value), state.suspended]);
  for (const value of reached) {
    if (typeof value !== "object" || value === null) continue;
    for (const [risk, objects] of unseen) if (objects.has(value)) unseen.delete(risk);
    if (unseen.size === 0) break;
    for (const [, child] of childrenOfObject(value)) if (typeof child === "object") reached.add(child);
  }
  return found.map(({ risk }) => risk).filter((risk) => !unseen.has(risk));
}

export function fieldWarning(risk: FieldRisk): UpgradeWarning {
  const isLoss = risk.kind === "retyped" ? risk.isNew : risk.kind !== "hiding" && risk.kind !== "blocked";
  return isLoss && !isOfLibrary(risk.className) ? asLoss(describeRisk(risk)) : describeRisk(risk);
}

function describeRisk(risk: FieldRisk): UpgradeWarning {
  const type = shortName(risk.className);
  const declare = (from: string, to: string | null): string =>
    `\`static renamedFields = { ${/^[\w$]+$/.test(from) ? from : JSON.stringify(from)}: ${JSON.stringify(to)} }\``;
  const rename = (from: string, added: readonly string[]): string =>
    declare(from, added.find((to) => to.startsWith("#") === from.startsWith("#")) ?? added[0]!);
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
        remedy: `To rename, write ${rename(gone[0]!, added)} in ${type}. If the fields are unrelated, write null in place of the new name, which deletes the old field.`,
      };
    }
    case "dropped": {
      const { field, added } = risk;
      const toRename = added.length === 0 ? "" : `To rename, write ${rename(field, added)} in ${type}. `;
      return {
        kind: "field-dropped",
        message: `${type} has lost ${field}, whose stored values are dropped`,
        remedy: `${toRename}To delete the values, write ${declare(field, null)} in ${type}.`,
      };
    }
    case "unset":
      return {
        kind: "field-unset",
        message: `${type} has gained ${risk.added.join(", ")}, which only a constructor sets, so stored objects have undefined there`,
        remedy: `Write \`${risk.added[0]} = …\` in ${type}, if need be with undefined. Or raise the app's version, and set the value in \`upgraded\`.`,
      };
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

export function workWarning(found: ArgumentProblem): UpgradeWarning {
  const { work, target, problem, count, before, now, isMisread } = found;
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
  const needs = problem === "missing" ? `needs ${minArguments(now)}` : `takes ${maxArguments(now)}`;
  const message = `${stored}, which now ${needs}: ${listText(now)}`;
  const warning =
    problem === "moved" || problem === "renamed"
      ? parameterWarning(stored, found)
      : { kind: "parameters-changed", message, remedy: keepParameters };
  return isMisread ? asLoss(warning, `${target} ${before} ${now}`) : warning;
}

const keepParameters =
  "Keep the old parameters, and add new ones at the end with default values. Or use a new name, and keep the old function until this work is done.";

/** `subject` names the work and its function. */
export function parameterWarning(
  subject: string,
  { target, before = [], now }: Pick<ArgumentProblem, "target" | "before" | "now">,
): UpgradeWarning {
  const pairs = before.map((name, position) => [name, now[position] ?? ""].map((each) => each.replace(/[?.]+$/, "")));
  const renames = pairs.filter(([from, to]) => from && to && from !== to).map(([from, to]) => `${from}: "${to}"`);
  const declare = ` If only the names have changed, and no meaning or position, write \`renamedParameters: { "${target}": { ${renames.join(", ")} } }\` in app().`;
  return {
    kind: "parameters-changed",
    message: `${subject}, whose parameters have changed from ${listText(before)} to ${listText(now)}`,
    remedy: keepParameters + (renames.length > 0 ? declare : ""),
  };
}

function listText(parameters: ParameterList): string {
  return `(${parameters.map((each) => each.replace(/^(?=\??$)/, "_")).join(", ")})`;
}
