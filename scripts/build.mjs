// Builds dist/: from src/ with tsc, file per file, for tests and types; and dist/bundle/, the same code in a few files, which is
// what the published package runs, because Node takes a millisecond a file to start. The service library is written like anybody's services,
// so it gets the write barrier here, once for both: its classes have the same names in both, and need no loader. Writes only below dist/,
// and nothing when it was built from the same files: nodes may be running from it.
// After an edit, only the changed files are compiled again, but all bundles are made again, so that none is ever stale.
// `--from-scratch` reuses nothing from a build that was incremental; packing and CI use it.
import { createHash } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { fileURLToPath } from "node:url";
import { basename, dirname, join } from "node:path";
import { parseArgs } from "node:util";
import remapping from "@jridgewell/remapping";
import { parseSync } from "oxc-parser";
import { transformSync } from "oxc-transform";
import { rolldown } from "rolldown";
import { IncrementalCompiler } from "./incremental-compiler.mjs";
import { waitForLock } from "./lock-file.mjs";
import { findMachinePaths } from "./machine-paths.mjs";
import { describeStartScript } from "./start-script.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const dist = join(root, "dist");
/**
 * `shared` and `alone`: what Node loads by name, the exports of package.json, the command, and what the loader asks for when it needs
 * it. Each group in `alone` shares no file with anything else: no running node loads it, or it lives in a thread of its own, or imports
 * `maceken` by its name. `start`: what a node loads to start, with all that they import; `runsWhenLoaded` stays out of its file, which others load too.
 */
const bundleEntries = JSON.parse(readFileSync(join(root, "scripts/bundle-entries.json"), "utf8"));

/** The packages that a start needs. As a module of its own, each would be found and compiled again in each start, for 4 ms. */
const inlinedPackages = {
  croner: () => packageText("croner", "../../LICENSE", (text) => text),
  // It is CommonJS, whose exports Node offers as the default export.
  "sorted-btree": () =>
    packageText(
      "sorted-btree",
      "../LICENSE",
      (text) => `const btree = {};\n(function (exports) {\n${text}\n})(btree);\nexport default btree;`,
    ),
  "sorted-btree/extended/bulkLoad.js": () => {
    const textOf = (file) =>
      readFileSync(fileURLToPath(import.meta.resolve(`sorted-btree/extended/${file}.js`)), "utf8");
    const run = (file) => `const ${file} = {};\n(function (exports, require) {\n${textOf(file)}\n})(${file}, find);`;
    const find = `const find = (path) => (path === "./shared" ? shared : btree);`;
    return `import btree from "sorted-btree";\n${find}\n${run("shared")}\n${run("bulkLoad")}\nexport default bulkLoad;`;
  },
  async "@exodus/bytes/encoding-lite.js"() {
    const input = fileURLToPath(import.meta.resolve("@exodus/bytes/encoding-lite.js"));
    await using bundled = await rolldown({ input, platform: "node" });
    const { output } = await bundled.generate({ minify: true });
    return `/*! @exodus/bytes:\n${readFileSync(join(input, "../LICENSE"), "utf8")}*/\n${output[0].code}`;
  },
};

const inlining = {
  name: "inlined packages",
  // Under its bare name, because the bundle names each module, and must not depend on where this one is installed.
  resolveId: {
    filter: { id: /^(?:croner|sorted-btree.*|@exodus.*-lite\.js)$/ },
    handler: (id) => ({ id: `\0${id}`, moduleSideEffects: false }),
  },
  load: {
    filter: { id: /^.(?:croner|sorted-btree.*|@exodus.*-lite\.js)$/ },
    handler: (id) => inlinedPackages[id.slice(1)](),
  },
};

function packageText(name, licence, wrap) {
  const file = fileURLToPath(import.meta.resolve(name));
  return `/*! ${name}:\n${readFileSync(join(file, licence), "utf8")}*/\n${wrap(readFileSync(file, "utf8"))}`;
}

const { values: options } = parseArgs({ options: { "from-scratch": { type: "boolean" } } });
const stamp = join(dist, ".built-from");
await waitForLock(join(root, "node_modules/.maceken-build"), "another build");
const settings = hashOfSettings();
const source = `${withFiles(createHash("sha256"), join(root, "src")).digest("hex")} ${settings} ${exportedTypes()}`;
const stamped = existsSync(stamp) ? readFileSync(stamp, "utf8") : "";
const upToDate = options["from-scratch"] ? [`${source} from scratch`] : [`${source} from scratch`, source];
if (!upToDate.includes(stamped) || !existsSync(join(dist, "bundle"))) {
  rmSync(stamp, { force: true });
  const compiler = new IncrementalCompiler(root, settings, options["from-scratch"] === true);
  console.error(compiler.isFromScratch ? "Building dist/ from src/." : "Building what has changed in src/.");
  await build(compiler);
  refuseMachinePaths();
  writeFileSync(stamp, compiler.isFromScratch ? `${source} from scratch` : source);
} else if (options["from-scratch"]) {
  // The documents and examples may have changed since the last build.
  refuseMachinePaths();
}

function refuseMachinePaths() {
  const found = findMachinePaths(root);
  if (found.length === 0) return;
  console.error(`These files of the package have a path of this machine, which users lack:\n${found.join("\n")}`);
  process.exit(1);
}

/** The bundles need only the JavaScript, so they are made while the types are checked. */
async function build(compiler) {
  mkdirSync(dist, { recursive: true });
  removeOrphans(dist, join(root, "src"));
  const [checked, built] = await Promise.allSettled([compiler.checkAndDeclare(), buildCode(compiler)]);
  // A mistake that stops the bundler is explained better by the type check, which has printed it.
  if (checked.value === false) process.exit(1);
  for (const { status, reason } of [checked, built]) if (status === "rejected") throw reason;
  ignoreOtherDeclarations();
}

async function buildCode(compiler) {
  const version = compilerVersion();
  writeFileSync(join(dist, "compiler-version"), version);
  const compilerWithBase = withFiles(createHash("sha256").update(version), join(root, "src/base")).digest("hex");
  const isLibrary = (name) => name.startsWith("library/") || name.startsWith("better-auth/store/");
  // The library is rewritten in place, so another version of our compiler must start from tsc's output again.
  await compiler.emitChanged({
    extraInput: (name) => (isLibrary(name) ? compilerWithBase : ""),
    rewrite: (emitted) => compileLibrary(emitted.filter(isLibrary)),
  });
  await bundle();
  buildTracePage();
  await buildDashboard();
  for (const command of ["cli/maceken.js", "cli/main.js", "bundle/maceken.js", "bundle/main.js"])
    chmodSync(join(dist, command), 0o755);
}

/** A hash of everything beside src/ that decides what comes out. */
function hashOfSettings() {
  const hash = createHash("sha256");
  for (const name of [
    "package-lock.json",
    "tsconfig.json",
    "tsconfig.page.json",
    "scripts/build.mjs",
    "scripts/bundle-entries.json",
    "scripts/incremental-compiler.mjs",
    "scripts/machine-paths.mjs",
    "scripts/start-script.mjs",
  ])
    hash.update(readFileSync(join(root, name)));
  return hash.digest("hex");
}

function withFiles(hash, folder) {
  for (const name of readdirSync(folder, { recursive: true }).sort()) {
    const path = join(folder, name);
    if (statSync(path).isFile()) hash.update(`\0${name}\0`).update(readFileSync(path));
  }
  return hash;
}

/** What a compiled module depends on beside its source: the compiler's own text, and the versions of its packages. */
function compilerVersion() {
  const hash = createHash("sha256");
  const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  hash.update(JSON.stringify(dependencies));
  return withFiles(hash, join(root, "src/compile")).digest("hex").slice(0, 12);
}

/** With the compiler just built. The maps lead on to the sources. */
async function compileLibrary(names) {
  if (names.length === 0) return;
  const { compileModule } = await import("../dist/compile/module/compile-module.js");
  const { classPathOf } = await import("../dist/compile/text/class-path.js");
  const { runtimeModule } = await import("../dist/compile/compile-for-bundler.js");
  for (const name of names) {
    const filename = join(dist, name.replace(/\.ts$/, ".js"));
    const code = readFileSync(filename, "utf8");
    const compiled = compileModule({
      code,
      filename,
      format: "module",
      classPath: classPathOf(filename),
      runtimeModule,
    });
    writeFileSync(filename, compiled.code);
    if (compiled.map === null) continue;
    let isRead = false;
    const map = remapping(compiled.map, () => {
      if (isRead) return null;
      isRead = true;
      return JSON.parse(readFileSync(`${filename}.map`, "utf8"));
    });
    writeFileSync(`${filename}.map`, String(map));
  }
}

/** The script of the page that shows a trace. It runs in a browser, so tsc does not compile it with the rest; trace-html.ts reads it as text. */
function buildTracePage() {
  const name = "trace-page.ts";
  const { code, errors } = transformSync(name, readFileSync(join(root, "src/check/trace", name), "utf8"));
  if (errors.length > 0) throw new Error(errors[0].message);
  for (const folder of ["check/trace", "bundle"]) writeFileSync(join(dist, folder, "trace-page.js"), code);
}

/**
 * The dashboard, in one file: the node sends it as it is. Its policy lets it run this script and this style, and nothing else that gets
 * into it. The script may ask any address, because operators name those of other nodes.
 */
async function buildDashboard() {
  const source = join(root, "src/dashboard");
  const packages = ["preact", "uplot"];
  const licences = packages.map(
    (name) => `${name}:\n${readFileSync(join(root, "node_modules", name, "LICENSE"), "utf8")}`,
  );
  const bundled = await rolldown({
    input: join(source, "page.tsx"),
    platform: "browser",
    tsconfig: join(root, "tsconfig.page.json"),
    // The page only formats names with the base. Without this line it would also get the table of error codes.
    treeshake: { moduleSideEffects: [{ test: /[\\/]src[\\/]base[\\/]/, sideEffects: false }] },
  });
  const { output } = await bundled.generate({ format: "esm", minify: true, comments: false });
  await bundled.close();
  if (output.length !== 1) throw new Error("the dashboard has more than one script");
  // Browsers normalise line ends before they compare a hash.
  const normalised = (text) => text.replaceAll("\r\n", "\n");
  const script = normalised(`/*\n${licences.join("\n")}*/\n${output[0].code}`);
  if (/<\/script|<!--/i.test(script)) throw new Error("the dashboard's script would end its element");
  // The plots have no title, legend or cursor, so their rules are left out.
  const plotStyle = readFileSync(join(root, "node_modules/uplot/dist/uPlot.min.css"), "utf8")
    .split(/(?<=\})/)
    .filter((rule) => !/^\.u-(?:title|legend|inline|series|cursor|hz)\b/.test(rule))
    .join("");
  const pageStyles = ["page.css", "timeline.css"].map((name) =>
    readFileSync(join(source, name), "utf8").replace(/^ +/gm, ""),
  );
  const style = [plotStyle, ...pageStyles].map((text) => normalised(text)).join("\n");
  const hashOf = (text) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = `default-src 'none'; script-src ${hashOf(script)}; style-src ${hashOf(style)}; connect-src 'self' http: https:; img-src data:; base-uri 'none'; form-action 'none'`;
  const page = readFileSync(join(source, "page.html"), "utf8")
    .replace("(policy)", () => policy)
    .replace("/*style*/", () => style)
    .replace("/*script*/", () => script);
  for (const folder of ["node/http", "bundle"]) writeFileSync(join(dist, folder, "dashboard.html"), page);
}

/** Flat, so that files which are found by their place (the compiler, package.json two folders up) are found in both builds. */
async function bundle() {
  const outdir = join(dist, "bundle");
  rmSync(outdir, { recursive: true, force: true });
  await Promise.all([
    bundleShared(outdir),
    bundleCommonJs(outdir),
    ...bundleEntries.alone.map((entries) => bundleInto(outdir, entries, false)),
  ]);
  // Next.js makes each module asynchronous that imports an ES module from outside, and does not let CommonJS require one.
  writeFileSync(join(outdir, "runtime.cjs"), 'require("./runtime.js");\n');
  writeFileSync(join(outdir, "next-layer.cjs"), 'require("maceken/runtime");\nmodule.exports = {};\n');
}

async function bundleShared(outdir) {
  const chunks = await bundleInto(outdir, bundleEntries.shared, true);
  describeStartScript(outdir, chunks.find(({ name }) => name === "start").fileName);
}

/** One file for test runners that cannot load ES modules, as most dependencies are, without blanks: nobody reads it. */
async function bundleCommonJs(outdir) {
  const bundled = await rolldown({ input: builtFile(bundleEntries.commonjs), platform: "node" });
  await bundled.write({
    file: join(outdir, "commonjs.cjs"),
    format: "cjs",
    codeSplitting: false,
    comments: { legal: true, annotation: false, jsdoc: false },
    minify: { mangle: { keepNames: { class: true, function: false } }, codegen: { removeWhitespace: true } },
  });
  await bundled.close();
}

function isForeign(id, importer) {
  // These prepare the code cache, and then load the shared files.
  if (importer === builtFile("cli/maceken") && id === "./main.js") return true;
  if (importer === builtFile("cli/run/part-entry") && id === "./part-node.js") return true;
  return !id.startsWith(".") && !id.startsWith(dist) && !Object.hasOwn(inlinedPackages, id.replace("\0", ""));
}

/** `shared`: what a node loads to start goes into one file, `start-….js`, and the rest into pieces by who needs it. */
async function bundleInto(outdir, entries, shared) {
  const start = new Set();
  const runsWhenLoaded = new Set(bundleEntries.runsWhenLoaded.map(builtFile));
  const findStart = {
    name: "what a start loads",
    buildEnd() {
      const next = bundleEntries.start.map(builtFile);
      for (let file = next.pop(); file !== undefined; file = next.pop()) {
        if (start.has(file) || runsWhenLoaded.has(file)) continue;
        const imported = this.getModuleInfo(file)?.importedIds;
        if (imported === undefined) throw new Error(`${file} is not in the bundle`);
        start.add(file);
        next.push(...imported.filter((each) => !isForeign(each)));
      }
    },
  };
  const bundled = await rolldown({
    input: Object.fromEntries(entries.map((entry) => [basename(entry), builtFile(entry)])),
    platform: "node",
    external: isForeign,
    makeAbsoluteExternalsRelative: false,
    preserveEntrySignatures: "allow-extension",
    checks: { ineffectiveDynamicImport: false },
    plugins: shared ? [inlining, findStart] : [inlining],
  });
  const { output } = await bundled.write({
    dir: outdir,
    format: "esm",
    entryFileNames: "[name].js",
    chunkFileNames: "[name]-[hash].js",
    comments: { legal: true, annotation: false, jsdoc: false },
    codeSplitting: shared
      ? { includeDependenciesRecursively: false, groups: [{ name: "start", test: (file) => start.has(file) }] }
      : entries.length > 1,
  });
  await bundled.close();
  refuseUndeclaredImports(output);
  return output;
}

/** A development dependency is found in the checkout, but not in an installation. */
function refuseUndeclaredImports(chunks) {
  const { name, dependencies, peerDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const packages = [name, ...Object.keys({ ...dependencies, ...peerDependencies })];
  const isInstalled = (id) => isBuiltin(id) || packages.some((each) => `${id}/`.startsWith(`${each}/`));
  for (const { fileName, code } of chunks) {
    const { staticImports, staticExports, dynamicImports } = parseSync(fileName, code).module;
    const imported = [
      ...[...staticImports, ...staticExports.flatMap(({ entries }) => entries)].map(
        (each) => each.moduleRequest?.value,
      ),
      ...dynamicImports.map(({ moduleRequest: { start, end } }) => /^"(.*)"$/.exec(code.slice(start, end))?.[1]),
    ];
    const missing = imported.find((id) => id !== undefined && !id.startsWith(".") && !isInstalled(id));
    if (missing !== undefined) throw new Error(`${fileName} imports ${missing}, which is no dependency of the package`);
  }
}

function builtFile(entry) {
  return join(dist, `${entry}.js`);
}

/**
 * Writes `dist/.npmignore`: the declarations that the types of the package's exports do not lead to, because no program can import
 * them. npm reads ignore files in folders, and only those win over `files` in package.json.
 */
function ignoreOtherDeclarations() {
  const published = new Set();
  const next = exportedTypes().map((file) => join(root, file));
  for (let file = next.pop(); file !== undefined; file = next.pop()) {
    if (published.has(file)) continue;
    published.add(file);
    for (const [, imported] of readFileSync(file, "utf8").matchAll(/(?:\bfrom |\bimport(?:\(| ))"(\.[^"]+)"/g))
      next.push(join(dirname(file), imported.replace(/\.[jt]s$/, ".d.ts")));
  }
  // npm tests each line against each file, so the shorter list is written: that of the exceptions.
  const exceptions = [...published].map((file) => `!${file.slice(dist.length).replaceAll("\\", "/")}\n`);
  writeFileSync(join(dist, ".npmignore"), `*.d.ts\n${exceptions.sort().join("")}`);
}

function exportedTypes() {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return Object.values(exports).flatMap(({ types }) => types ?? []);
}

/** A file that was renamed in src/ must not live on in dist/. The hidden files are the build's own records. */
function removeOrphans(built, source) {
  for (const name of readdirSync(built).filter((each) => !each.startsWith("."))) {
    const path = join(built, name);
    if (statSync(path).isDirectory()) {
      if (existsSync(join(source, name))) removeOrphans(path, join(source, name));
      else rmSync(path, { recursive: true });
      continue;
    }
    const stem = name.replace(/\.d\.ts$|\.js\.map$|\.js$/, "");
    if (!existsSync(join(source, `${stem}.ts`))) rmSync(path);
  }
}
