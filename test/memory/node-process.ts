/** A node with a heap of a given size, and the clients that try to fill it. */
import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { connect, type Socket } from "node:net";
import { RunningNode } from "../lib/running-node.ts";
import type { Ended } from "../lib/started.ts";

export const smallHeapMebibytes = 128;

export interface NodeStart {
  readonly program: string;
  readonly name: string;
  readonly data: string;
  readonly port: number;
  /** Default: the engine's own. */
  readonly heapMebibytes?: number;
  /** Further options of Node. */
  readonly engine?: readonly string[];
  readonly options?: readonly string[];
}

export class NodeProcess extends RunningNode {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 10_000 });
  readonly #port: number;
  readonly #data: string;
  readonly #deaf: Socket[] = [];

  constructor({ program, name, data, port, heapMebibytes, engine = [], options = [] }: NodeStart) {
    const heap = heapMebibytes === undefined ? [] : [`--max-old-space-size=${heapMebibytes}`];
    super([program, "--name", name, "--data", data, "--http", `${port}`, ...options], { engine: [...heap, ...engine] });
    this.#data = data;
    this.#port = port;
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

  /** Tries two commands that only read, and two that need a turn. */
  async assertTakesCommands(effect: string): Promise<void> {
    const status = JSON.parse(await this.command("status", this.#data, "--json"));
    assert.equal(status.pid, this.child.pid, this.stderr);
    await this.command("inspect", this.#data);
    await this.command("effects", "pause", this.#data, effect);
    await this.command("effects", "resume", this.#data, effect);
    assert.equal(this.exit, undefined, this.stderr);
  }

  /** Closes the clients' connections, and kills the node. */
  close(): Promise<Ended> {
    this.#agent.destroy();
    for (const socket of this.#deaf) socket.destroy();
    return this.kill("SIGKILL");
  }
}
