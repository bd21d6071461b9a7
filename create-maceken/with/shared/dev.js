// Runs the server as a supervisor would: when its process is killed, it starts again, late enough for you to see it.
// Arguments: those of Node. With --restart first, it also starts again when you save a file.
import { spawn } from "node:child_process";
import { watch } from "node:fs";

const args = process.argv.slice(2);
const watches = args[0] === "--restart";
let server;
let timer;

function start() {
  server = spawn(process.execPath, args.slice(watches ? 1 : 0), {
    stdio: "inherit",
    env: { ...process.env, MAY_BE_KILLED: "1" },
  });
  server.once("exit", (code, signal) => {
    const wasSaved = server.killed;
    server = undefined;
    if (wasSaved) return start();
    const wasKilled = signal !== null || code === 137; // `next dev` says so with this code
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
