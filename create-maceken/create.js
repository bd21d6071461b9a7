#!/usr/bin/env node
/** `npm create maceken FOLDER`: makes a new project. `maceken new FOLDER` does the same. */
import { parseArgs } from "node:util";
import { frameworks, makeProject } from "./project.js";

const help = `npm create maceken FOLDER [-- --with ${frameworks.join("|")}]

Makes a project with a small shop and a live page in FOLDER, which must be new or empty. Default: shop
With --with, the services run in a web server of that framework.
Instead of the shop, --with product makes a multi-tenant product with a login, and --with agent a chat with a model and tools.`;

/** Undefined if the command line is not understood. */
function read() {
  try {
    const options = { with: { type: "string" }, help: { type: "boolean" } };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    // Without "--", npm keeps `--with` for itself, and passes on only the word behind it.
    const kept = process.env.npm_config_with;
    const framework = values.with ?? (kept === "true" ? (positionals.splice(1, 1)[0] ?? "") : kept);
    if (positionals.length > 1 || (framework !== undefined && !frameworks.includes(framework))) return undefined;
    return { folder: positionals[0] ?? "shop", framework, wantsHelp: values.help };
  } catch {
    return undefined;
  }
}

const given = read();
if (given === undefined || given.wantsHelp) {
  console.log(help);
  process.exitCode = given === undefined ? 2 : 0;
} else process.exitCode = makeProject(given.folder, process.argv[1], given.framework);
