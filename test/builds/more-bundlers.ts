/** Further ways to bundle a program, with tools that `npm run campaign -- matrix` installs. */
import { execFile } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { type Build, type Bundler, esbuild, inEveryWay, load, rolldown } from "./bundlers.ts";

/** For bundlers that leave TypeScript to others. */
const typescript = (transform: (code: string, options: object) => { code: string; map: string }): object => ({
  name: "typescript",
  resolveId: (id: string, importer?: string) => {
    const source = importer === undefined ? id : join(dirname(importer), id.replace(/\.js$/, ".ts"));
    return id.startsWith(".") && existsSync(source) ? source : undefined;
  },
  transform: (code: string, id: string) =>
    id.endsWith(".ts") ? transform(code, { loader: "ts", sourcemap: true, sourcefile: id }) : undefined,
});

const rollup: Bundler = async (project, { minify, withPlugin }) => {
  const { transformSync } = await load(project, "esbuild");
  const plugins = [typescript(transformSync)];
  if (withPlugin) plugins.push((await load(project, "maceken/vite")).maceken());
  if (minify) plugins.push((await load(project, "@rollup/plugin-terser")).default());
  const input = join(project, "src/main.ts");
  const options = { input, plugins, external: ["maceken"], logLevel: "silent" };
  const bundle = await (await load(project, "rollup")).rollup(options);
  await bundle.write({ file: join(project, "out/rollup.mjs"), format: "esm", sourcemap: !withPlugin });
  return "out/rollup.mjs";
};

const vite: Bundler = async (project, { minify, withPlugin }) => {
  const plugins = withPlugin ? [(await load(project, "maceken/vite")).maceken()] : [];
  await (await load(project, "vite")).build({
    root: project,
    configFile: false,
    logLevel: "silent",
    plugins,
    build: { ssr: "src/main.ts", outDir: "out/vite", minify, sourcemap: !withPlugin },
  });
  return "out/vite/main.js";
};

const tsup: Bundler = async (project, { minify, withPlugin }) => {
  const esbuildPlugins = withPlugin ? [(await load(project, "maceken/esbuild")).maceken()] : [];
  const options = { entry: [join(project, "src/main.ts")], outDir: join(project, "out/tsup"), format: ["esm"] };
  const external = ["maceken"];
  const quiet = { config: false, silent: true, tsconfig: join(project, "tsconfig.json") };
  writeFileSync(quiet.tsconfig, "{}");
  const tool = await load(project, "tsup");
  await tool.build({ ...options, ...quiet, external, minify, sourcemap: !withPlugin, esbuildPlugins });
  return "out/tsup/main.js";
};

const tsdown: Bundler = async (project, { minify, withPlugin }) => {
  const plugins = withPlugin ? [(await load(project, "maceken/vite")).maceken()] : [];
  const options = { cwd: project, entry: ["src/main.ts"], outDir: "out/tsdown", minify, sourcemap: !withPlugin };
  const quiet = { config: false, dts: false, logLevel: "silent", external: ["maceken"] };
  await (await load(project, "tsdown")).build({ ...options, ...quiet, plugins });
  return "out/tsdown/main.mjs";
};

/** In a process of its own, because webpack starts others, with the options of this one. */
const webpack: Bundler = async (project, { minify }) => {
  writeFileSync(
    join(project, "webpack.mjs"),
    `import webpack from "webpack";
    const swc = { jsc: { target: "es2022", parser: { syntax: "typescript" } } };
    const settings = {
      mode: "production",
      target: "node",
      entry: "./src/main.ts",
      devtool: "source-map",
      externals: { maceken: "module maceken" },
      experiments: { outputModule: true },
      optimization: { minimize: ${minify} },
      output: { path: import.meta.dirname + "/out", filename: "webpack.mjs", module: true, chunkFormat: "module" },
      module: { rules: [{ test: /\\.ts$/, loader: "swc-loader", options: swc }] },
      resolve: { extensionAlias: { ".js": [".ts", ".js"] } },
    };
    webpack(settings, (error, stats) => {
      if (error === null && !stats.hasErrors()) return;
      console.error(error ?? stats.toString("errors-only"));
      process.exitCode = 1;
    });`,
  );
  const { NODE_OPTIONS: _, ...env } = process.env;
  await promisify(execFile)(process.execPath, ["webpack.mjs"], { cwd: project, env });
  return "out/webpack.mjs";
};

export const allBundles: readonly Build[] = [
  ...inEveryWay("esbuild", esbuild()),
  ...inEveryWay("esbuild for ES2021", esbuild({ target: "es2021" })),
  ...inEveryWay("Rolldown", rolldown),
  ...inEveryWay("Rollup", rollup),
  ...inEveryWay("Vite", vite),
  ...inEveryWay("tsup", tsup),
  ...inEveryWay("tsdown", tsdown),
  ...inEveryWay("webpack", webpack, [false]),
];
