// Stands in for `next dev`, which runs the server in a child and ends with that child's exit code (dist/cli/next-dev.js of Next.js 16.5).
import { fork } from "node:child_process";
import { createServer } from "node:http";

if (process.send === undefined) fork(process.argv[1]).on("exit", (code) => process.exit(code));
else
  createServer((request, response) => {
    if (request.method === "DELETE" && process.env.MAY_BE_KILLED) process.kill(process.pid, "SIGKILL");
    response.end();
  }).listen(3000, "127.0.0.1", () => console.log("Open http://localhost:3000"));
