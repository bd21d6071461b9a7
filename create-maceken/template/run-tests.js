// Runs the *.test.ts files of this folder, because neither the shell of Windows nor Node 20 expands that pattern. Arguments go to `node --test`.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";

const files = readdirSync(".").filter((name) => name.endsWith(".test.ts"));
const args = ["--import", "maceken/register", "--test", "--test-reporter=spec", ...process.argv.slice(2), ...files];
process.exitCode = spawnSync(process.execPath, args, { stdio: "inherit" }).status ?? 1;
