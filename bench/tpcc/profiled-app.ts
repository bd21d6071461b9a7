/** The app for `--profile`. The first SIGWINCH starts the profiler, and the second writes the file `node.cpuprofile`. */
import { profilerCommands } from "../lib/profiler.ts";

export { default } from "./app.ts";

async function begin(): Promise<void> {
  process.once("SIGWINCH", () => void end());
  await profilerCommands.profileBegin();
  console.log("profile begun");
}

async function end(): Promise<void> {
  await profilerCommands.profileEnd("node.cpuprofile");
  console.log("profile written");
}

process.once("SIGWINCH", () => void begin());
