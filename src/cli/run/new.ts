/** `maceken new`: makes a new project, with the same program as `npm create maceken`. */
import { pathToFileURL } from "node:url";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { packageFile } from "../command/package-files.ts";

export const command: CommandSpec = {
  name: "new",
  summary: "make a project with a small shop, a live page, tests and settings",
  arguments: [{ name: "FOLDER", help: "the project's folder; must be new or empty" }],
  options: {
    with: {
      type: "string",
      value: "FRAMEWORK",
      choices: ["next", "express", "hono", "agent", "product"],
      help: "run the shop in a web server of this framework; instead of the shop, product creates a multi-tenant product with a login, and agent a chat with a language model and tools",
    },
  },
  example: "maceken new shop",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const program = pathToFileURL(packageFile("create-maceken/project.js")).href;
  const { makeProject } = (await import(program)) as {
    makeProject(folder: string, startedAs: string, framework?: string): number;
  };
  return makeProject(input.arguments["FOLDER"]!, process.argv[1]!, input.values["with"]);
}
