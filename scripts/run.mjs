// `node scripts/run.mjs [NODE-OPTION…] FILE [ARGUMENT…]`: installs and builds what is missing, then runs a program of this
// repository, with register.mjs. An option of Node that takes a value is written with `=`: --max-old-space-size=4000.
import { spawn, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const here = (name) => fileURLToPath(new URL(name, import.meta.url));
if (process.argv.length < 3) {
  console.error("usage: node scripts/run.mjs [NODE-OPTION…] FILE [ARGUMENT…]");
  process.exit(2);
}
const setUp = spawnSync(process.execPath, [here("set-up.mjs")], { stdio: "inherit" });
if (setUp.status !== 0) process.exit(setUp.status ?? 1);

const program = spawn(process.execPath, ["--import", here("register.mjs"), ...process.argv.slice(2)], {
  stdio: "inherit",
});
// A terminal interrupts both processes, and this one waits for the other's end; other signals reach only this one.
process.on("SIGINT", () => {});
for (const signal of ["SIGTERM", "SIGHUP"]) process.on(signal, () => program.kill(signal));
program.on("exit", (code, signal) => {
  if (signal === null) process.exit(code);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
});
