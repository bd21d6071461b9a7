/**
 * The usual compilers with the settings that people use, each as a function from TypeScript to a CommonJS module. For
 * tests that a program behaves the same whatever it was built with. The result is what `maceken/register` would find in
 * the program's `dist`.
 */
import { createRequire } from "node:module";
import { transformSync as compileWithSwc, type Options } from "@swc/core";
import { transformSync as compileWithEsbuild, type TransformOptions } from "esbuild";
import { transformSync as compileWithOxc } from "oxc-transform";

/** The compiler's JavaScript interface, which newer versions of the package do not have. */
const typescript = createRequire(import.meta.url)("typescript-javascript") as {
  transpileModule(source: string, options: { compilerOptions: object }): { outputText: string };
  readonly ScriptTarget: Readonly<Record<string, number>>;
  readonly ModuleKind: Readonly<Record<string, number>>;
};

export interface Build {
  readonly name: string;
  /** Whether it replaces the names of classes and private fields, by others in each release. */
  readonly isMinified?: true;
  compile(source: string): string;
}

const targets = [2017, 2018, 2019, 2020, 2021, 2022, 2023, 2024] as const;
type Target = (typeof targets)[number];

function tsc(target: `ES${Target}`, useDefineForClassFields: boolean): Build {
  return {
    name: `tsc ${target}, fields ${useDefineForClassFields ? "defined" : "assigned"}`,
    compile: (source) =>
      typescript.transpileModule(source, {
        compilerOptions: {
          target: typescript.ScriptTarget[target],
          module: typescript.ModuleKind["CommonJS"],
          useDefineForClassFields,
        },
      }).outputText,
  };
}

function swc(target: `es${Target}`, name: string, jsc: Options["jsc"] = {}): Build {
  return {
    name: `SWC ${target}${name}`,
    compile: (source) =>
      compileWithSwc(source, {
        filename: "program.ts",
        module: { type: "commonjs" },
        jsc: { target, parser: { syntax: "typescript", decorators: true }, ...jsc },
      }).code,
  };
}

function esbuild(target: string, name = "", options: TransformOptions = {}): Build {
  return {
    name: `esbuild ${target}${name}`,
    compile: (source) => compileWithEsbuild(source, { loader: "ts", format: "cjs", target, ...options }).code,
  };
}

/** Oxc and Rolldown write what Babel writes, with the same helpers. */
const oxc: Build = {
  name: "Oxc es2021",
  compile: (source) => {
    const { code } = compileWithOxc("program.ts", source, { target: "es2021" });
    // Unlike esbuild, TypeScript makes CommonJS without renaming a class that hides a variable.
    const compilerOptions = { module: typescript.ModuleKind["CommonJS"], target: typescript.ScriptTarget["ES2022"] };
    return typescript.transpileModule(code, { compilerOptions }).outputText;
  },
};

const assigned = ", fields assigned";
const assigning = { compilerOptions: { useDefineForClassFields: false } };
const assigningSwc = { transform: { useDefineForClassFields: false } };

/** Every compiler that makes one file from one, for every target, with both ways to define fields. */
export const allBuilds: readonly Build[] = targets.flatMap((target) => [
  tsc(`ES${target}`, true),
  tsc(`ES${target}`, false),
  swc(`es${target}`, ""),
  swc(`es${target}`, assigned, assigningSwc),
  esbuild(`es${target}`),
  esbuild(`es${target}`, assigned, { tsconfigRaw: assigning }),
]);

/** A sample, with settings that are less usual. */
export const builds: readonly Build[] = [
  tsc("ES2022", true),
  tsc("ES2022", false),
  tsc("ES2021", true),
  tsc("ES2021", false),
  tsc("ES2017", true),
  tsc("ES2017", false),
  swc("es2022", ""),
  swc("es2021", ""),
  swc("es2021", assigned, assigningSwc),
  swc("es2017", ""),
  swc("es2017", ", loose", { loose: true }),
  swc("es2021", ", loose", { loose: true, ...assigningSwc }),
  esbuild("es2022", assigned, { tsconfigRaw: assigning }),
  esbuild("es2021"),
  esbuild("es2021", assigned, { tsconfigRaw: assigning }),
  esbuild("es2020"),
  // A minified class without a source map is refused: bundles.test.ts has those with one.
  esbuild("es2021", ", minified but for names", { minifySyntax: true, minifyWhitespace: true }),
  oxc,
];
