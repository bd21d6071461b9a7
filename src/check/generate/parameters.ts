/**
 * Combines the schema and the declared type of a parameter into the values that a call may pass for it, and generates the
 * users who make the calls.
 *
 * A *shape* is as much of a type as is needed to generate values of it (shapes.ts). To *repair* a value is to change it
 * until the schema accepts it (schemas.ts).
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { entryOf } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { bytesOf } from "../../sim/world/message-copies.ts";
import { bytesKey } from "../node/messages.ts";
import { repairedValue, shapeOfSchema } from "./schemas.ts";
import { hasChoice, isKnown, shapeOfValue, unknownShape, type ValueShape } from "./shapes.ts";
import type { DeclaredParameter, Sources } from "./sources.ts";
import { type Hints, inventedPeople, noHints, valuesOfShape } from "./values.ts";

export interface Parameter extends DeclaredParameter {
  readonly schema?: StandardSchemaV1;
}

/** Takes the first shape that gives a value which the schema accepts: the schema's own, the declared one, or one found by repair. */
export function parameterWithSchema(
  schema: StandardSchemaV1,
  declared: DeclaredParameter | undefined,
  literals: readonly unknown[],
): Parameter {
  const name = declared?.name ?? "";
  const shapes = [shapeOfSchema(schema), declared?.shape ?? unknownShape];
  const canRepair = (value: unknown): boolean => repairedValue(schema, value, literals) !== undefined;
  const usable = shapes.find((shape) => valuesOfShape(shape, "", noHints).some(canRepair));
  if (usable !== undefined) return { name, schema, shape: usable };
  const repaired = repairedValue(schema, "a", literals);
  if (repaired !== undefined) return { name, schema, shape: shapeOfValue(repaired.value) };
  // A value from the state may still be accepted later, such as an id with a check digit.
  return { name, schema, shape: shapes.find(isKnown) ?? { kind: "string" } };
}

/** Returns the most promising values first. If the parameter has a schema, the schema accepts all of them. */
export function valuesOfParameter({ name, shape, schema }: Parameter, hints: Hints): unknown[] {
  const values = valuesOfShape(shape, name, hints);
  if (schema === undefined) return values;
  // Different values may be repaired to the same one.
  const byBytes = new Map<string, unknown>();
  for (const value of values) {
    const repaired = repairedValue(schema, value, hints.literals);
    if (repaired !== undefined) byBytes.set(bytesKey(bytesOf([repaired.value], "an argument")), repaired.value);
  }
  return [...byBytes.values()];
}

/** The arguments of one call of a message, with undefined where no value is known. */
export function exampleArguments(sources: Sources, type: ServiceClass, method: string): unknown[] {
  const declared = sources.parameters(type.name, method) ?? [];
  const withSchemas = entryOf(type, method)?.args?.map((schema, at) => parameterWithSchema(schema, declared[at], []));
  return (withSchemas ?? declared).map((parameter) => valuesOfParameter(parameter, noHints)[0]);
}

/** Two users who differ only in their names, and a third if users can differ in more, such as in a role. */
export function usersOf(shape: ValueShape | undefined): unknown[] {
  if (shape === undefined) return [];
  if (shape.kind !== "object") return [...inventedPeople];
  const fields = Object.entries<ValueShape>({ id: { kind: "string" }, ...shape.fields });
  const userOf = (name: string, choice: "first" | "last"): unknown => {
    const valueOf = (key: string, field: ValueShape): unknown => {
      if (field.kind === "string") return name;
      const values = valuesOfShape(field, key, noHints);
      return choice === "first" || field.kind === "number" ? values[0] : values.at(-1);
    };
    return Object.fromEntries(fields.map(([key, field]) => [key, valueOf(key, field)]));
  };
  const users = inventedPeople.map((name) => userOf(name, "first"));
  return hasChoice(shape) ? [...users, userOf("cy", "last")] : users;
}
