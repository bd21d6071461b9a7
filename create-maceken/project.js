/**
 * Copies the template into a new folder, and says there where the package comes from. Installs nothing, asks nothing, and changes no file that
 * is there.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

/** These bring their own app and page instead of the shop. */
const otherApps = ["agent", "product"];
/** Each has a folder in with/. Those of web frameworks add to the shop in with/shared. */
export const frameworks = ["next", "express", "hono", ...otherApps];
const tarballSource = /^file:(.*\.t(?:gz|ar|ar\.gz))$/;

/**
 * Makes a project in the folder `given`, and returns the exit code. `program` is the path with which this process was started. `framework` is one of
 * `frameworks`, or undefined.
 */
export function makeProject(given, program, framework) {
  const folder = resolve(given);
  if (existsSync(folder) && readdirSync(folder).some((name) => name !== ".git")) {
    console.error(`${given} is not empty, so nothing was done. Name a new folder.`);
    return 1;
  }
  const here = fileURLToPath(new URL(".", import.meta.url));
  const origin = sourceFor(folder, here, program);
  copyFiles(here, folder, framework);
  const copy = copyTarball(origin, folder);
  const source = copy ?? origin;
  const manifest = readManifest(folder);
  const { engines, dependencies, devDependencies } = readManifest(join(here, "template"));
  manifest.engines = engines;
  manifest.dependencies = { ...dependencies, ...manifest.dependencies };
  manifest.devDependencies = { ...devDependencies, ...manifest.devDependencies };
  manifest.name =
    basename(folder)
      .toLowerCase()
      .replace(/[^a-z0-9.-]+/g, "-")
      .replace(/^[.-]+/, "") || manifest.name;
  if (source !== undefined) manifest.dependencies.maceken = source;
  // npm would only link a folder. Next.js cannot leave a linked package out of its bundles, and a linked
  // `maceken/react` would load a second React.
  const usesReact = "react" in manifest.dependencies;
  if (usesReact && source?.startsWith("file:") && !tarballSource.test(source))
    writeFileSync(join(folder, ".npmrc"), "install-links=true\n");
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);

  const manager = /^(?:pnpm|yarn|bun)(?=\/)/.exec(process.env.npm_config_user_agent ?? "")?.[0] ?? "npm";
  if (manager === "yarn") {
    // Without a lock file of its own, a folder in a project of Yarn's counts as a part of that project.
    writeFileSync(join(folder, "yarn.lock"), "");
    // Neither TypeScript nor Node's loaders read packages in Yarn's archives.
    writeFileSync(join(folder, ".yarnrc.yml"), "nodeLinker: node-modules\n");
  }
  const steps = [`${manager} install`, `${manager} run dev`];
  const path = relative(process.cwd(), folder);
  if (path !== "") steps.unshift(`cd ${/^[\w./-]+$/.test(path) ? path : `"${path}"`}`);
  if (copy === undefined && /^(?:git\+)?file:/.test(source ?? ""))
    console.log(
      `MaceKen comes from ${source}, which other machines lack. Before you deploy, make a tarball with "npm pack", ` +
        "copy it into the project, and install it from there.\n",
    );
  console.log(`A new project is in ${folder}. Start it:\n\n${steps.map((step) => `  ${step}\n`).join("")}`);
  return 0;
}

/**
 * Copies the package into the project, so that the project installs on any machine, and returns the dependency on the copy. Returns undefined if
 * `source` is not an existing tarball.
 */
function copyTarball(source, folder) {
  const path = tarballSource.exec(source ?? "")?.[1];
  if (path === undefined || !existsSync(resolve(folder, path))) return undefined;
  const copy = `vendor/${basename(path)}`;
  copyTree(resolve(folder, path), join(folder, copy));
  return `file:${copy}`;
}

function copyFiles(here, folder, framework) {
  const copy = (from, to = "") => copyTree(join(here, from), join(folder, to));
  if (framework === undefined) copy("template");
  else {
    for (const name of ["AGENTS.md", "gitignore", "tsconfig.json"]) copy(`template/${name}`, name);
    if (otherApps.includes(framework))
      for (const name of ["dev.js", "upgrade-check.js"]) copy(`with/shared/${name}`, name);
    else copy("with/shared");
    copy(`with/${framework}`);
  }
  // npm leaves files called .gitignore out of packages.
  renameSync(join(folder, "gitignore"), join(folder, ".gitignore"));
  copy("page/steady.js", "public/steady.js");
  if (framework === "product") appendFileSync(join(folder, ".gitignore"), "build/\n");
  if (otherApps.includes(framework)) return appendFileSync(join(folder, ".gitignore"), ".env\n");
  if (framework === "next") {
    appendFileSync(join(folder, ".gitignore"), ".next/\nnext-env.d.ts\n*.tsbuildinfo\n");
    return copy("page/page.css", "app/page.css");
  }
  copy("page", "public");
  // All services are in the node of the web server.
  const page = join(folder, "public/index.html");
  if (framework !== undefined) writeFileSync(page, readFileSync(page, "utf8").replace(/"\/nodes\/\w+"/g, '"/api"'));
}

/** `cpSync` cannot read Yarn's archives, and some versions of Node for Windows crash in it if a path has an accent. */
function copyTree(from, to) {
  if (statSync(from).isDirectory()) {
    for (const name of readdirSync(from)) copyTree(join(from, name), join(to, name));
    return;
  }
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, readFileSync(from));
}

/**
 * Where the running copy was installed from, as a dependency of the project in `folder`: a tarball, a folder or a repository. Undefined for the
 * registry. Every package manager notes it in the package.json of the project that it installs into, also npx and others in their own folders.
 */
function sourceFor(folder, here, program) {
  const clone = dirname(here);
  if (!/[\\/]node_modules[\\/]/.test(here) && readManifest(clone)?.name === "maceken") return pathFrom(folder, clone);
  // What pnpm installs for all projects is in its store, far from the package.json; the command is beside it.
  for (const start of [here, program]) {
    for (let at = dirname(start); at !== dirname(at); at = dirname(at)) {
      const { dependencies, devDependencies } = readManifest(at) ?? {};
      const given = dependencies?.maceken ?? devDependencies?.maceken;
      if (given === undefined) continue;
      const [, path] =
        /^(?:(?:file|link|portal):)?((?:\.|\/|[a-z]:[\\/]).*)$/i.exec(given) ?? /^file:(.*)$/.exec(given) ?? [];
      if (path !== undefined) return pathFrom(folder, resolve(at, path));
      return /^(?:git|https?|ssh|github|gitlab|bitbucket)\b|^[\w-]+\/[\w.-]+(?:#.*)?$/.test(given) ? given : undefined;
    }
  }
  return undefined;
}

function pathFrom(folder, path) {
  return `file:${relative(folder, path).replaceAll("\\", "/")}`;
}

function readManifest(folder) {
  const file = join(folder, "package.json");
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined;
}
