/** `npm run campaign -- programs:teams --minutes 10`: two apps that are deployed and rolled back in any order. */
import { runCampaign } from "../search.ts";
import { drawProgram } from "./draw.ts";
import { countsOf } from "./judge.ts";
import { formatEntry } from "./ledger.ts";
import { runProgram } from "./run.ts";
import { simplerPrograms } from "./simpler.ts";

await runCampaign({
  name: "programs:teams",
  about: `Draws two apps with several versions of their messages, and deploys them in any order, with kills. When the
versions fit again, every awaited call must be done once, and none may have been sent again after its node gave up.`,
  draw: drawProgram,
  simpler: simplerPrograms,
  async run(program, options) {
    const { violations, entries } = await runProgram(program, options);
    return { violations, counts: countsOf(entries, program), record: () => entries.map(formatEntry) };
  },
});
