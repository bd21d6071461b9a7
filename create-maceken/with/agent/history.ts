// Turns the stored history into messages that strict providers accept, however its answers have ended.
import type { ModelMessage, ToolResultPart } from "ai";

export interface Limits {
  /** Older exchanges are left out beyond this size, and a tool's result is cut at a tenth of it. */
  readonly maxCharacters: number;
  /** Some providers demand a model's reasoning back, and others refuse it. */
  readonly hasReasoning: boolean;
}

export const sizeOf = (messages: ModelMessage[]): number => JSON.stringify(messages).length;

export function messagesFor(history: ModelMessage[], { maxCharacters, hasReasoning }: Limits): ModelMessage[] {
  const maxResult = Math.max(1_000, maxCharacters / 10);
  const messages: ModelMessage[] = [];
  for (const [at, message] of history.entries()) {
    if (message.role === "user") {
      // After Stop or a failure, the assistant has not had the last word.
      if (at > 0 && messages.at(-1)?.role !== "assistant") messages.push({ role: "assistant", content: "(No answer.)" });
      messages.push(message);
    }
    if (message.role !== "assistant") continue;
    const parts = typeof message.content === "string" ? [{ type: "text", text: message.content } as const] : message.content;
    const content = parts.filter((part) => (part.type === "text" ? part.text.trim() : hasReasoning || part.type !== "reasoning"));
    if (content.every(({ type }) => type === "reasoning")) continue;
    messages.push({ ...message, content });
    for (const call of content.filter((part) => part.type === "tool-call"))
      messages.push({ role: "tool", content: [resultOf(call, history.slice(at + 1), maxResult)] });
  }
  // It cuts before a message of the user, so that no call loses its result.
  const starts = [...messages.keys()].filter((at) => messages[at]!.role === "user");
  return messages.slice(starts.find((at) => sizeOf(messages.slice(at)) <= maxCharacters) ?? starts.at(-1));
}

/** Every call needs exactly one result. */
function resultOf(call: { toolCallId: string; toolName: string }, later: ModelMessage[], maxLength: number): ToolResultPart {
  const { toolCallId, toolName } = call;
  const results = later.flatMap(({ role, content }) => (role === "tool" ? content : [])).filter((part) => part.type === "tool-result");
  let output = results.find((result) => result.toolCallId === toolCallId)?.output;
  output ??= { type: "error-text", value: "The outcome is unknown." };
  if ((output.type === "text" || output.type === "error-text") && output.value.length > maxLength)
    output = { ...output, value: `${output.value.slice(0, maxLength).toWellFormed()} (The rest is left out.)` };
  return { type: "tool-result", toolCallId, toolName, output };
}
