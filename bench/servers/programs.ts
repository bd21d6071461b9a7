/** The programs that `npm run bench -- servers` starts: each loads maceken and a server's libraries, says what that took, and ends. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const { dependencies } = JSON.parse(readFileSync(new URL("package.json", import.meta.url), "utf8")) as {
  dependencies: Record<string, string>;
};

const libraries: Readonly<Record<string, readonly string[]>> = {
  express: ["express"],
  fastify: ["fastify"],
  hono: ["hono", "@hono/node-server"],
  everything: Object.keys(dependencies),
};

export const programs = Object.keys(libraries);

/** Writes them beside the installed packages, where Node finds those, and returns the path of one. */
export function writeProgram(name: string, folder: string): string {
  const path = join(folder, `${name}.mjs`);
  const maceken = new URL("../../dist/bundle/index.js", import.meta.url).href;
  const imports = [maceken, ...libraries[name]!].map((each) => `import ${JSON.stringify(each)};\n`).join("");
  const report = 'import { writeSync } from "node:fs";\nconst { user, system } = process.cpuUsage();\n';
  writeFileSync(path, `${imports}${report}writeSync(1, String((user + system) / 1000));\nprocess.exit(0);\n`);
  return path;
}
