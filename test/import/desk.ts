/** For the tests of `maceken import`: a node with organisations that keep their rows, behind a proxy that can lose and change answers. */
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after } from "node:test";
import { type Ended, Folder, type Started } from "../lib/harness.ts";

const deskApp = `import { app, Rejection, Service, type Messages } from "maceken";
export class Org extends Service {
  static readonly messages: Messages<Org> = { add: true, get: { readOnly: true } };
  notes: string[] = [];
  constructor(readonly id: string) { super(); }
  add({ note }: { note: string }) {
    if (note.startsWith("bad")) throw new Rejection("this note is bad");
    this.notes.push(note);
  }
  get() { return this.notes; }
}
export default app({ version: 1 }).keyed("orgs/:org", Org).http({
  authenticate({ headers }, { params }) {
    const user = headers.get("x-user") ?? "";
    return ["ann", "bob"].includes(user) && params?.org !== "foreign" ? user : undefined;
  },
});
`;

/** `pass` sends the request to the node, and returns a function that sends the node's answer back. */
export type Interceptor = (
  body: string,
  response: ServerResponse,
  pass: (user?: string) => Promise<() => void>,
) => Promise<void> | void;

export const passAll: Interceptor = async (_body, _response, pass) => (await pass())();

export class Desk extends Folder {
  node!: Started;
  nodeUrl = "";
  proxyUrl = "";
  intercept = passAll;
  requests = 0;

  async up(): Promise<void> {
    this.write("desk.ts", deskApp);
    const port = this.nodeUrl === "" ? "0" : new URL(this.nodeUrl).port;
    this.node = this.start([
      "run",
      "desk.ts",
      "--name",
      "desk",
      "--data",
      "data",
      "--audit",
      "off",
      "--http",
      `127.0.0.1:${port}`,
    ]);
    this.nodeUrl = await this.node.url();
  }

  async openProxy(): Promise<void> {
    const server = createServer(
      (request, response) => void this.#relay(request, response).catch(() => response.destroy()),
    );
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    server.unref();
    after(() => server.closeAllConnections());
    this.proxyUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async #relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request);
    this.requests++;
    await this.intercept(body, response, async (user) => {
      const { host: _, "content-length": __, ...given } = request.headers as Record<string, string>;
      const headers = user === undefined ? given : { ...given, "x-user": user };
      const answer = await fetch(this.nodeUrl + request.url, { method: "POST", headers, body });
      const content = await answer.text();
      return () => {
        // The answer has no length, so it is sent in chunks.
        response.writeHead(answer.status, [...answer.headers].filter(([name]) => name !== "content-length").flat());
        response.write(content.slice(0, 3));
        response.end(content.slice(3));
      };
    });
  }

  begin(file: string, options: readonly string[] = [], origin = this.proxyUrl, user = "ann"): Started {
    return this.start(["import", file, `${origin}/orgs/{org}/add`, "--header", `x-user: ${user}`, ...options]);
  }

  import(file: string, ...options: string[]): Promise<Ended> {
    return this.begin(file, options).ended;
  }

  async notes(org: string): Promise<string[]> {
    const answer = await fetch(`${this.nodeUrl}/orgs/${encodeURIComponent(org)}/get`, { headers: { "x-user": "ann" } });
    return (await answer.json()) as string[];
  }

  read(name: string): string {
    return readFileSync(join(this.path, name), "utf8");
  }

  /** Starts an import, and kills it when the node has run the row with this note, before the answer has come back. */
  async killAt(note: string, file: string, ...options: string[]): Promise<void> {
    const started = this.begin(file, options);
    this.intercept = async (body, _, pass) => {
      const answer = await pass();
      if (body.includes(`"${note}"`)) started.child.kill("SIGKILL");
      else answer();
    };
    await started.ended;
    this.intercept = passAll;
  }
}
