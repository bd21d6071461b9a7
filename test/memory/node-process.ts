/** A node in a process of its own, with a heap of a given size. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { Agent, request } from "node:http";
import { connect, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const smallHeapMebibytes = 128;
const repository = fileURLToPath(new URL("../..", import.meta.url));

export interface NodeStart {
  readonly program: string;
  readonly name: string;
  readonly data: string;
  readonly port: number;
  /** Default: the engine's own. */
  readonly heapMebibytes?: number;
  readonly options?: readonly string[];
}

export class NodeProcess {
  readonly process: ChildProcess;
  errors = "";
  ended = "";
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 10_000 });
  readonly #port: number;
  readonly #data: string;
  readonly #deaf: Socket[] = [];

  constructor({ program, name, data, port, heapMebibytes, options = [] }: NodeStart) {
    this.#data = data;
    this.#port = port;
    this.process = spawn(
      process.execPath,
      [
        ...(heapMebibytes === undefined ? [] : [`--max-old-space-size=${heapMebibytes}`]),
        // The shared services must use the same build as the command.
        "--conditions=maceken-bundle",
        "dist/bundle/main.js",
        // Under a test runner the audit would remember every field.
        ...["run", program, "--name", name, "--data", data, "--http", `${port}`, "--audit", "rolling", ...options],
      ],
      { cwd: repository, stdio: ["ignore", "pipe", "pipe"] },
    );
    this.process.stderr!.on("data", (piece) => (this.errors = (this.errors + String(piece)).slice(-20_000)));
    this.process.on("exit", (code, signal) => (this.ended = `${code ?? signal}`));
  }

  async ready(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.process.stdout!.on("data", () => resolve());
      this.process.on("exit", () => reject(new Error(`the node did not start: ${this.errors}`)));
    });
  }

  /** The status and the code of an error; 0 when there is no answer. */
  ask(message: string, args: readonly unknown[], headers: object = {}): Promise<{ status: number; body: string }> {
    const body = JSON.stringify(args);
    return new Promise((resolve) => {
      const lost = (): void => resolve({ status: 0, body: "" });
      const asked = request({
        host: "127.0.0.1",
        port: this.#port,
        agent: this.#agent,
        method: "POST",
        path: `/${message}`,
        headers: { "content-type": "application/json", "content-length": Buffer.byteLength(body), ...headers },
      });
      asked.on("error", lost).on("response", (response) => {
        let answer = "";
        response.on(
          "data",
          (piece) => (answer = answer.length < 2_000 ? (answer + String(piece)).slice(0, 2_000) : answer),
        );
        response.on("end", () => resolve({ status: response.statusCode!, body: answer })).on("error", lost);
      });
      asked.end(body);
    });
  }

  askDeaf(message: string, args: readonly unknown[], headers: object = {}): void {
    const body = JSON.stringify(args);
    const further = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const socket = connect(this.#port, "127.0.0.1");
    socket.on("error", () => {}).pause();
    socket.write(
      `POST /${message} HTTP/1.1\r\nhost: x\r\n${further.join("")}content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    );
    this.#deaf.push(socket);
  }

  /** Runs an operator's command, and returns what it prints. */
  async command(...args: readonly string[]): Promise<string> {
    const command = ["--conditions=maceken-bundle", "dist/bundle/main.js", ...args];
    const { stdout } = await promisify(execFile)(process.execPath, command, {
      cwd: repository,
      maxBuffer: 2 ** 28,
    }).catch((error) => {
      throw new Error(`${error.message}\nThe node has said: ${this.errors}`);
    });
    return stdout;
  }

  /** Tries two commands that only read, and two that need a turn. */
  async assertTakesCommands(effect: string): Promise<void> {
    const status = JSON.parse(await this.command("status", this.#data, "--json"));
    assert.equal(status.pid, this.process.pid, this.errors);
    await this.command("inspect", this.#data);
    await this.command("effects", "pause", this.#data, effect);
    await this.command("effects", "resume", this.#data, effect);
    assert.equal(this.ended, "", this.errors);
  }

  async kill(): Promise<void> {
    this.#agent.destroy();
    for (const socket of this.#deaf) socket.destroy();
    if (this.ended !== "") return;
    const gone = new Promise((resolve) => this.process.once("exit", resolve));
    this.process.kill("SIGKILL");
    await gone;
  }
}
