import * as restate from "@restatedev/restate-sdk";
import * as warehouse from "./warehouse.ts";

export const orders = restate.workflow({
  name: "orders",
  handlers: {
    run: async (ctx: restate.WorkflowContext, item: string): Promise<string> => {
      await ctx.run("reserve", () => warehouse.reserve(ctx.key, item));
      try {
        await ctx.promise<boolean>("payment").get().orTimeout({ days: 2 });
      } catch (error) {
        if (!(error instanceof restate.TimeoutError)) throw error;
        await ctx.run("release", () => warehouse.release(ctx.key));
        return "expired";
      }
      return await ctx.run("ship", () => warehouse.ship(ctx.key));
    },
    pay: async (ctx: restate.WorkflowSharedContext) => {
      await ctx.promise<boolean>("payment").resolve(true);
    },
  },
});

await restate.serve({ services: [orders], port: 9080 });
