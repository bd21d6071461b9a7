/** Goal: a script ends when it has its answers: not before, and not later because of timers. Method: scripts whose node has no port. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { Folder } from "../lib/harness.ts";

const folder = new Folder();

const program = `import { IncomingMessage, ServerResponse } from "node:http";
import { PassThrough } from "node:stream";
import { app, effect, Service, sharedNode, startNode } from "maceken";
let tries = 0;
const effects = { flaky: effect(async () => { if (++tries < 3) throw new Error("down"); }, { retryDelayMs: "150ms" }) };
class Job extends Service {
  static messages = { sleep: true, retry: true, later: true, forever: true, isOpen: { readOnly: true }, enter: { guard: (job) => job.open, otherwise: "defer" } };
  open = false;
  born() { this.turn.every(this.tick.bind(this), "1h"); }
  tick() { this.open = true; }
  async sleep() { await this.turn.sleep("300ms"); return "done"; }
  async retry() { await this.turn.outside("flaky"); return "done"; }
  async forever() { await this.turn.sleep("1 day"); }
  later() { this.turn.schedule(this.tick.bind(this), "300ms"); }
  isOpen() { return this.open; }
  enter() { return "done"; }
}
const options = { app: app({ version: 1 }).service("job", () => new Job()).outside(effects), name: "n", data: process.argv[2], onNote() {} };
const json = { "content-type": "application/json" };
const post = (method, signal) => new Request("http://x/job/" + method, { method: "POST", headers: json, body: "[]", signal });
`;

const scripts = {
  "a call that sleeps": 'return (await startNode(options)).client("job").sleep();',
  "an effect that pauses between its tries": 'return sharedNode(options).client("job").retry();',
  "a call behind a guard":
    'const job = (await startNode(options)).client("job"); await job.later(); return job.enter();',
  "a key in another part": `const node = await startNode({ ...options, app: app({ version: 1 }).keyed("jobs/:key", Job, { wasUnnamed: true }).http({ exactPaths: false }), parts: 2 });
    for (const key of ["a", "b", "c"]) await node.client(key).sleep();
    await node.stop(); // Parts listen for each other.
    return "done";`,
  fetch: 'return (await (await startNode(options)).fetch(post("sleep"))).json();',
  "a live answer": `const node = await startNode(options);
    await node.client("job").later();
    const { body } = await node.fetch(new Request("http://x/job/isOpen", { headers: { accept: "text/event-stream" } }));
    for await (const piece of body) if (Buffer.from(piece).includes("data: true")) return "done";`,
  "a request that is injected into the middleware": `const node = await startNode(options);
    const socket = new PassThrough();
    const request = Object.assign(new IncomingMessage(socket), { method: "POST", url: "/job/sleep", httpVersion: "1.1", httpVersionMajor: 1, httpVersionMinor: 1, complete: true });
    request.headers = { ...json, host: "x" };
    request.rawHeaders = Object.entries(request.headers).flat();
    request.push("[]");
    request.push(null);
    const response = new ServerResponse(request);
    response.assignSocket(socket);
    node.middleware(request, response);
    await new Promise((resolve) => response.on("finish", resolve));
    return response.statusCode === 200 ? "done" : String(socket.read());`,
  "nothing, after it has aborted its request":
    'void (await startNode(options)).fetch(post("forever", AbortSignal.timeout(200))); return "done";',
  "nothing, after it has stopped its node": `const node = await startNode(options);
    const answer = node.client("job").forever().catch(() => "done");
    await node.stop();
    return answer;`,
};

for (const [index, [awaited, body]] of Object.entries(scripts).entries())
  test(`a script that waits for ${awaited} runs to its end, and then exits`, async () => {
    folder.write(`${index}.ts`, `${program}void (async () => { ${body} })().then(console.log);\n`);
    const args = ["--import", "maceken/register", `${index}.ts`, `data-${index}`];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: folder.path, timeout: 40_000 });
    assert.equal(stdout, "done\n");
  });
