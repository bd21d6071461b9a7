// Tries the code against the stored data, without changing them. This is a script because shells differ in how they
// read variables. Arguments: the variable that may name the data directory, the usual directory, and the app's file.
// Further options go to the check, as in `npm run upgrade:check -- --take-back-from 2`.
import { spawnSync } from "node:child_process";
import { loadEnv } from "maceken";

loadEnv();
const [variable, usual, file, ...options] = process.argv.slice(2);
const command = ["upgrade", "--dry-run", "--strict", process.env[variable] || usual, file];
if (process.env.TAKE_BACK_FROM) command.push("--take-back-from", process.env.TAKE_BACK_FROM);
if (process.env.REPEAT_UPGRADE) command.push("--repeat-upgrade", process.env.REPEAT_UPGRADE);
const maceken = "node_modules/maceken/dist/bundle/maceken.js";
process.exit(spawnSync(process.execPath, [maceken, ...command, ...options], { stdio: "inherit" }).status ?? 1);
