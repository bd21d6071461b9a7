// The agent: a service for each user and each chat. Its loop is ordinary code, which continues after a crash.
import { isDeepStrictEqual } from "node:util";
import type { ModelMessage } from "ai";
import { app, list, Rejection, Service, type DurableEvent, type Messages } from "maceken";
import { z } from "zod";
import { modelLabel, think, type Reply } from "./model.ts";
import { describeCall, needsApproval, onlyReads, outcomeUnknown, parseInput, toolEffects, type ToolCall } from "./tools.ts";

const effects = { think, ...toolEffects };

/** How often the model is asked for one message of the user. */
const maxSteps = 10;
/** The model gets about this many of the latest messages. */
const maxHistory = 60;
/** A chat is in memory as a whole, so it must not grow for ever. */
const maxEntries = 1_000;

const doubt = "The outcome is unknown: this may have been done. Check that before you repeat it.";

/** What the page shows. The model gets `history` instead. */
export type Entry = TextEntry | ToolEntry;
export interface TextEntry {
  readonly type: "user" | "assistant" | "notice" | "failure";
  text: string;
  reasoning?: string;
  /** The technical reason for a failure. */
  cause?: string;
}
export interface ToolEntry {
  readonly type: "tool";
  readonly call: ToolCall;
  readonly sentence: string;
  readonly idempotencyKey: string;
  state: "asking" | "running" | "done" | "failed" | "unknown" | "skipped";
  result: string;
}

interface Decision {
  readonly isApproved: boolean;
  readonly reason?: string | undefined;
}

const count = z.number().int().min(1).max(1_000);
const message = z.string().trim().min(1).max(20_000, "The message is too long. Keep it under 20,000 characters.");

/** At most 80 code units, and no part of an emoji. */
function titleOf(text: string): string {
  return text.slice(0, new Intl.Segmenter("en").segment(text).containing(80)?.index) || "…";
}

// One service for each user: users/ann.
export class User extends Service {
  static readonly messages: Messages<User> = { home: { args: [count], readOnly: true } };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  home(limit: number) {
    const { rows, next } = Chat.lists.latest().page({ reverse: true, limit });
    return { chats: rows, hasMore: next !== undefined, model: modelLabel() };
  }
}

// One service for each chat, below its user: users/ann/chats/ID. An idle chat sleeps on disk when memory gets short.
export class Chat extends Service<typeof effects> {
  static readonly messages: Messages<Chat> = {
    say: { args: [message], creates: true },
    // The example is the position of a first tool call, for `maceken check`.
    decide: { args: [z.number().int().meta({ examples: [2] }), z.boolean(), message.optional()] },
    retry: { args: [z.number().int()] },
    stop: true,
    remove: true,
    view: { args: [count], readOnly: true },
  };
  static readonly lists = {
    latest: list(({ id, title, saidAt, approval }: Chat) => ({
      order: saidAt,
      row: { id, title, isAsking: approval !== undefined },
    })),
  };
  readonly user: string;
  readonly id: string;
  readonly entries: Entry[] = [];
  readonly history: ModelMessage[] = [];
  title = "";
  saidAt = 0;
  state: "idle" | "answering" | "stopping" = "idle";
  /** The model call that is under way. */
  thinking: Promise<Reply> | undefined;
  /** Why that call is waiting, after an error. */
  waiting = "";
  /** The user's decision about the last entry, while the agent waits for it. */
  approval: DurableEvent<Decision> | undefined;

  constructor(user: string, id: string) {
    super();
    this.user = user;
    this.id = id;
  }

  say(text: string): void {
    if (this.state !== "idle") throw new Rejection("Wait for the answer, or stop it.", { code: "BUSY" });
    if (this.entries.length >= maxEntries) throw new Rejection("This chat is full. Start a new one.");
    this.title ||= titleOf(text);
    this.saidAt = this.turn.now();
    this.entries.push({ type: "user", text });
    this.history.push({ role: "user", content: text });
    this.trimHistory();
    this.state = "answering";
    void this.answer(); // the caller does not wait for it; the page sees it in `view`
  }

  /** `position` names the entry, so that a late click cannot approve the next call. */
  decide(position: number, isApproved: boolean, reason?: string): void {
    if (this.approval === undefined || position !== this.entries.length - 1)
      throw new Rejection("That has been decided already.");
    this.approval.resolve({ isApproved, reason });
    this.approval = undefined;
  }

  /** Asks the model again after the failure at `position`. The tools that have run keep their results. */
  retry(position: number): void {
    if (this.state !== "idle" || position !== this.entries.length - 1 || this.entries[position]?.type !== "failure")
      throw new Rejection("That has been tried again already.");
    if (this.history.at(-1)?.role === "assistant") this.history.pop(); // the unfinished answer
    this.entries.pop();
    // The entry is emptied but stays, so that the next failure has another position.
    const unfinished = this.entries.at(-1);
    if (unfinished?.type === "assistant") Object.assign(unfinished, { text: "", reasoning: "" });
    this.state = "answering";
    void this.answer();
  }

  /** Cancels the model, but never a tool: a refund that has begun must end, and the model must learn its result. */
  stop(): void {
    if (this.state !== "answering") return;
    this.state = "stopping";
    if (this.thinking !== undefined) this.turn.cancel(this.thinking, "the user has pressed Stop");
    this.approval?.resolve({ isApproved: false });
    this.approval = undefined;
  }

  remove(): void {
    // Erasing would abandon a running tool.
    if (this.state !== "idle") throw new Rejection("Stop the answer first.");
    this.turn.erase();
  }

  /** This runs for every few tokens, so it returns only the last entries. The page receives only what has changed. */
  view(limit: number) {
    const first = Math.max(0, this.entries.length - limit);
    return { state: this.state, waiting: this.waiting, first, entries: this.entries.slice(first) };
  }

  private async answer(): Promise<void> {
    let isFinished = false;
    try {
      for (let step = 0; step < maxSteps && !isFinished && this.state === "answering"; step++)
        isFinished = await this.step();
      if (this.state === "stopping") this.notify("Stopped.");
      else if (!isFinished) this.notify(`Stopped after ${maxSteps} steps.`);
    } catch (error) {
      // An operator has cancelled the call, or this code has a bug.
      this.turn.log.error(`an answer has failed: ${(error as Error).stack}`);
      const last = this.entries.at(-1);
      if (last?.type === "tool" && last.state === "asking") Object.assign(last, { state: "skipped", result: "Not run." });
      if (last?.type === "tool" && last.state === "running") Object.assign(last, { state: "unknown", result: doubt });
      this.fail(error);
    }
    this.approval = undefined;
    this.state = "idle";
  }

  /** Asks the model once, and runs the tools that it calls. Returns whether the answer is finished. */
  private async step(): Promise<boolean> {
    const entry: TextEntry = { type: "assistant", text: "", reasoning: "" };
    this.entries.push(entry);
    let reply: Reply;
    try {
      this.thinking = this.think(entry);
      reply = await this.thinking;
    } catch (error) {
      if (entry.text !== "") this.history.push({ role: "assistant", content: entry.text });
      if (this.state !== "stopping") this.fail(error);
      return true;
    } finally {
      this.thinking = undefined;
      this.waiting = "";
    }
    this.history.push(...reply.messages);
    // Every call gets a result, also after Stop. Providers refuse a history in which one is missing.
    for (const call of reply.calls) {
      const { toolCallId, toolName } = call;
      const { state, result } = await this.useTool(call);
      const output = { type: state === "done" ? "text" : "error-text", value: result } as const;
      this.history.push({ role: "tool", content: [{ type: "tool-result", toolCallId, toolName, output }] });
    }
    // The SDK's own result for an invalid call also needs another step.
    const isFinished = reply.calls.length === 0 && reply.messages.at(-1)?.role !== "tool";
    if (isFinished && entry.text.trim() === "" && this.entries.at(-2)?.type !== "tool")
      this.fail(new Error("the model has sent an empty answer"));
    return isFinished;
  }

  private async think(entry: TextEntry): Promise<Reply> {
    for await (const part of this.turn.outside("think", this.user, this.history)) {
      if (part.type === "reply") return part;
      this.waiting = part.type === "waiting" ? part.text : "";
      if (part.type === "again") Object.assign(entry, { text: "", reasoning: "" });
      if (part.type === "reasoning") entry.reasoning += part.text;
      if (part.type === "text") entry.text += part.text; // on disk before any page sees it
    }
    throw new Rejection("it has sent no reply");
  }

  private async useTool(call: ToolCall): Promise<ToolEntry> {
    const input = parseInput(call);
    const idempotencyKey = this.idempotencyKeyOf(call);
    const entry: ToolEntry = { type: "tool", call, sentence: describeCall(call), idempotencyKey, state: "asking", result: "" };
    this.entries.push(entry);
    let decision: Decision = { isApproved: true };
    if (needsApproval.has(call.toolName) && input !== undefined && this.state === "answering") {
      const approval = this.turn.event<Decision>();
      this.approval = approval;
      decision = await approval; // for a second or a month
    }
    if (!decision.isApproved || this.state === "stopping") {
      entry.state = "skipped";
      entry.result = `Not run: the user has ${this.state === "stopping" ? "stopped the answer" : "declined"}.`;
      if (decision.reason !== undefined) entry.result += ` The reason: ${decision.reason}`;
      return entry;
    }
    entry.state = "running";
    try {
      entry.result = await this.turn.outside({ effect: call.toolName, idempotencyKey }, input as never, call);
      entry.state = "done";
    } catch (error) {
      // Only a refusal proves that nothing was done. After any other error, just the confirmation may be lost.
      const isCertain = onlyReads.has(call.toolName) || (error instanceof Rejection && error.details !== outcomeUnknown);
      entry.state = isCertain ? "failed" : "unknown";
      // Only a Rejection speaks to users.
      const reason = error instanceof Rejection ? error.message : "The other system has not answered.";
      if (!(error instanceof Rejection)) this.turn.log.warn(`${call.toolName} has failed: ${(error as Error).message}`);
      entry.result = isCertain ? reason : `${reason}\n${doubt}`;
    }
    return entry;
  }

  /** The repetition of a call whose outcome is unknown gets the same key, so that the other system does the work once. */
  private idempotencyKeyOf({ toolName, input }: ToolCall): string {
    const earlier = this.entries
      .filter((entry) => entry.type === "tool")
      .filter(({ call }) => call.toolName === toolName && isDeepStrictEqual(call.input, input))
      .findLast(({ state }) => state === "unknown" || state === "done");
    return earlier?.state === "unknown" ? earlier.idempotencyKey : `${this.turn.now()}-${this.turn.random()}`;
  }

  private notify(text: string): void {
    this.entries.push({ type: "notice", text });
  }

  private fail(error: unknown): void {
    this.entries.push({ type: "failure", text: "The assistant could not finish its answer.", cause: (error as Error).message });
  }

  /** Cuts before a message of the user, so that no tool call loses its result. */
  private trimHistory(): void {
    const oldest = this.history.length - maxHistory;
    const start = this.history.findIndex(({ role }, at) => at >= oldest && role === "user");
    this.history.splice(0, start);
  }
}

export default app({ version: 1 })
  .keyed("users/:user", User)
  // There is no sign-up that would store the user.
  .keyed("users/:user/chats/:id", Chat, { needsOwner: false, history: "30 d" })
  .outside(effects)
  .http({ basePath: "/api" });
