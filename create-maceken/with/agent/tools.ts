// The tools. Each has a description for the model, and an effect of the same name that does the work.
import { tool, type InferToolInput } from "ai";
import { effect, Rejection } from "maceken";
import { z } from "zod";
import * as shop from "./stand-in-shop.ts";

// They have no `execute`, so the SDK leaves their calls to the loop in chat.ts.
export const tools = {
  findOrder: tool({
    description: "Looks up an order by its number",
    inputSchema: z.object({ order: z.number().int() }),
  }),
  refund: tool({
    description: "Pays money for an order back to the customer",
    inputSchema: z.object({ order: z.number().int(), cents: z.number().int().positive() }),
  }),
  sendMail: tool({
    description: "Sends a mail to the customer of an order",
    inputSchema: z.object({ order: z.number().int(), text: z.string() }),
  }),
};

type ToolName = keyof typeof tools;
type Input<Name extends ToolName> = InferToolInput<(typeof tools)[Name]>;

export interface ToolCall {
  readonly toolCallId: string;
  readonly toolName: ToolName;
  readonly input: object;
}

export const needsApproval: ReadonlySet<ToolName> = new Set(["refund"]);

// An effect that a crash interrupts is started again. These are the three ways to make that harmless.
export const toolEffects = {
  // It only reads.
  findOrder: effect((_, { order }: Input<"findOrder">) => shop.findOrder(order), { timeoutMs: "1 min" }),

  // The other system knows a repetition by its key, which is the same in every try.
  refund: effect(({ idempotencyKey }, { order, cents }: Input<"refund">) => shop.refund(order, cents, idempotencyKey), {
    timeoutMs: "1 min",
  }),

  // The other system takes no key. So the tool never runs twice, and says when it does not know the outcome.
  sendMail: effect(
    async ({ mayHaveRun }, { order, text }: Input<"sendMail">) => {
      if (mayHaveRun) throw new Rejection("Interrupted: the mail may have been sent. Ask the user before you send it again.");
      return shop.sendMail(order, text);
    },
    { timeoutMs: "1 min" },
  ),
} satisfies Record<ToolName, unknown>;
