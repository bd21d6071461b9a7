/** Writes values as TypeScript that makes them again. */
import { temporalInCode } from "../codec/temporal.ts";

const identifier = /^[A-Za-z_$][\w$]*$/;

/** Undefined for what cannot be written in one expression without imports, such as a ref or an object of a class. */
export function valueInCode(value: unknown): string | undefined {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
  if (typeof value !== "object" || value === null)
    return typeof value === "symbol" || typeof value === "function" ? undefined : String(value);
  if (Array.isArray(value)) return joinAll(value, (texts) => `[${texts.join(", ")}]`);
  if (value instanceof Map || value instanceof Set) {
    const kind = value instanceof Map ? "Map" : "Set";
    return joinAll([...value], (texts) => `new ${kind}([${texts.join(", ")}])`);
  }
  if (value instanceof Date) return `new Date(${value.getTime()})`;
  if (Object.getPrototypeOf(value) !== Object.prototype) return temporalInCode(value);
  const entries = Object.entries(value);
  const names = entries.map(([name]) => (identifier.test(name) ? name : JSON.stringify(name)));
  return joinAll(
    entries.map(([, each]) => each),
    (texts) => (texts.length === 0 ? "{}" : `{ ${texts.map((text, at) => `${names[at]}: ${text}`).join(", ")} }`),
  );
}

/** Undefined if one of the values cannot be written. */
function joinAll(values: readonly unknown[], join: (texts: readonly string[]) => string): string | undefined {
  const texts = values.map(valueInCode);
  return texts.includes(undefined) ? undefined : join(texts as string[]);
}
