/**
 * Turns TypeScript into JavaScript, one module at a time, with oxc-transform: types, enums,
 * namespaces, parameter properties, JSX, `using`. Does not check types and does not add the barrier.
 */
import { transformSync } from "oxc-transform";
import { compileError } from "./compile-error.ts";
import type { Decorators } from "./decorators.ts";
import { hasHelper, helperText } from "./helper-text.ts";

export interface StrippedModule {
  readonly code: string;
  readonly map: SourceMapV3 | undefined;
  /** Text that belongs before the first statement. */
  readonly helper: string;
}

export interface SourceMapV3 {
  readonly version: 3;
  readonly sources: (string | null)[];
  readonly names: string[];
  readonly mappings: string;
}

/** Stored calls are matched with the compiled text of their methods, and another target would change that text. */
const target = "node20.19";

/** Without `decorators`, they stay in the text: the barrier refuses them. */
export function stripTypes(
  code: string,
  filename: string,
  format: "module" | "commonjs",
  decorators?: Decorators,
): StrippedModule {
  const result = transformSync(filename, code, {
    lang: filename.endsWith(".tsx") ? "tsx" : "ts",
    sourceType: format,
    target,
    sourcemap: true,
    helpers: { mode: "External" as never },
    decorator: decorators
      ? { legacy: true, emitDecoratorMetadata: decorators.metadata, strictNullChecks: decorators.strictNulls }
      : { lower: false },
  });
  const failure = result.errors.find(({ severity }) => severity === "Error");
  if (failure !== undefined)
    throw compileError(filename, code, fromBytes(code, failure.labels[0]?.start ?? 0), failure.message);
  const helpers = Object.keys(result.helpersUsed);
  const unknown = helpers.find((name) => !hasHelper(name));
  if (unknown !== undefined)
    throw compileError(
      filename,
      code,
      0,
      `this module uses syntax that needs the helper "${unknown}", which does not exist`,
    );
  const { map } = result;
  const plain = map && { version: 3 as const, sources: map.sources, names: map.names, mappings: map.mappings };
  return { code: result.code, map: plain, helper: helperText(helpers) };
}

/** oxc-transform counts bytes of UTF-8 where oxc-parser counts UTF-16 code units. */
function fromBytes(code: string, offset: number): number {
  return Buffer.from(code, "utf8").toString("utf8", 0, offset).length;
}
