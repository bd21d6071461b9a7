// Runs the server as a supervisor would: when its process is killed, it starts again, late enough for you to see it.
// Arguments: those of Node. With --restart first, it also starts again when you save a file.
import { spawn } from "node:child_process";
import { watch } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

const args = process.argv.slice(2);
const watches = args[0] === "--restart";
let server;
let timer;

function start() {
  server = spawn(process.execPath, args.slice(watches ? 1 : 0), {
    stdio: ["inherit", "inherit", "pipe"],
    env: { NODE_ENV: "development", ...process.env, MAY_BE_KILLED: "1" },
  });
  let lastErrorAt = 0;
  server.stderr.on("data", (text) => {
    // A warning in the node's log, such as that of a slow turn, is no error.
    if (/^(?!\S+ (?:info|warn) )\S/m.test(text)) lastErrorAt = Date.now();
    process.stderr.write(text);
  });
  server.once("exit", async (code, signal) => {
    if (server.killed) return start(); // a file was saved
    server = undefined;
    await delay(100); // its last output may still be on the way
    if (server !== undefined) return;
    // On Windows, a killed process has the exit code of one that has failed, but has printed no error.
    const endedSilently = [1, 0xffffffff].includes(code) && Date.now() - lastErrorAt > 1000;
    const wasKilled = signal !== null || code === 137 || endedSilently; // `next dev` reports a kill as 137
    if (!wasKilled && !watches) process.exit(code);
    if (!wasKilled) return console.log("The server has ended. It starts again when you save a file.");
    console.log("The server was killed. It starts again in two seconds.");
    timer = setTimeout(start, 2000);
  });
}

if (watches)
  watch(".", (_, name) => {
    if (!/\.tsx?$|^\.env$/.test(name ?? "")) return;
    clearTimeout(timer);
    timer = setTimeout(() => (server === undefined ? start() : server.kill()), 50);
  });
for (const signal of ["SIGINT", "SIGTERM"])
  process.on(signal, () => {
    server?.kill(signal);
    process.exit();
  });
start();
