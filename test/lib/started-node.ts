/** A node in this process, which a test can call, restart and give an operator's commands. */
import { join } from "node:path";
import { after } from "node:test";
import { type MaceNode, startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import type { GivenNodeOptions } from "#maceken/node/running/node-options.js";
import type { Note } from "#maceken/service/note.js";
import type { EffectReports } from "#maceken/observe/state/effects.js";
import { postAndRead } from "./post.ts";
import { scratchDirectory } from "./scratch.ts";

export type StartOptions<S> = Partial<Omit<GivenNodeOptions<S>, "app">>;
export type StartedNode<S> = Awaited<ReturnType<typeof started<S>>>;

/** An address on loopback, whose port the system chooses. */
export const anyPort = "127.0.0.1:0";

export const urlOf = ({ address }: Pick<MaceNode<unknown>, "address">): string =>
  `http://127.0.0.1:${address.http!.port}`;

/**
 * Takes the options of `startNode`. By default the node is called "a" and has a new directory. It stops with the test
 * that starts it, or after all tests if the top level of a file does. Do not call this in a `before` hook.
 */
export async function started<S>(app: GivenNodeOptions<S>["app"], options: StartOptions<S> = {}) {
  const data = options.data ?? join(scratchDirectory("node"), "data");
  const place = options.log === undefined ? { data } : {};
  const notes: Note[] = [];
  const onNote = (note: Note): void => {
    notes.push(note);
    options.onNote?.(note);
  };
  let node: MaceNode<S> | undefined;
  const start = async () => (node = await startNode<S>({ name: "a", ...options, ...place, app, onNote }));
  const stop = async (): Promise<void> => await node?.stop();
  after(stop);
  const run = {
    node: await start(),
    data,
    notes,
    /** Needs the option `http`. */
    get url(): string {
      return urlOf(run.node);
    },
    /** The path begins with a slash. */
    post: (path: string, args?: unknown, headers?: object) => postAndRead(run.url + path, args, headers),
    command: async (request: object): Promise<unknown> => (await nodeInternals(run.node).commands())(request),
    effects: async () => ((await run.command({ command: "effects ls" })) as EffectReports).effects,
    /** `meanwhile` runs while the node is stopped. */
    async restart(meanwhile?: () => unknown): Promise<MaceNode<S>> {
      await stop();
      await meanwhile?.();
      run.node = await start();
      return run.node;
    },
    [Symbol.asyncDispose]: stop,
  };
  return run;
}
