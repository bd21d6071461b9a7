/** Delays the events of an HTTP server before the listeners get them. */
import type { Server, ServerResponse } from "node:http";

/** The events with which a server passes on a request and its response. */
export const requestEvents: readonly string[] = ["request", "checkContinue", "checkExpectation"];

/**
 * Gives these events to `take` instead of the listeners, until the returned function is called. `pass` delivers an event,
 * now or later. `isTaken` chooses among the events. This wraps `emit`, because a program may add listeners to its server at any time.
 */
export function interceptEvents(
  server: Server,
  events: readonly string[],
  take: (pass: () => void, ...args: any[]) => void,
  isTaken: (...args: any[]) => boolean = () => true,
): () => void {
  const emit = server.emit as (event: string, ...args: unknown[]) => boolean;
  const wasWrapped = Object.hasOwn(server, "emit");
  let isOver = false;
  const intercept: typeof emit = (event, ...args) => {
    if (isOver || !events.includes(event) || !isTaken(...args)) return emit.call(server, event, ...args);
    take(() => emit.call(server, event, ...args), ...args);
    return true;
  };
  server.emit = intercept;
  return () => {
    isOver = true;
    // Tools for tracing wrap `emit` too.
    if (server.emit !== intercept) return;
    if (wasWrapped) server.emit = emit;
    else delete (server as Partial<Server>).emit;
  };
}

/**
 * Calls `handle` when the earlier answers of the connection have been sent, and never if one of them closes it. Node's
 * parser goes on after `Connection: close`, so a pipelined request would run without an answer.
 */
export function whenAnswerable(response: ServerResponse, handle: () => void): void {
  if (response.socket === null) response.once("socket", () => process.nextTick(handle));
  else if (response.socket.writable) handle();
}
