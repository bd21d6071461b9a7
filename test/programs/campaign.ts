/** `npm run campaign -- programs --minutes 60`: checks generated programs against the numbered guarantees. */
import { drawProgram } from "./draw.ts";
import { formatEntry } from "./ledger.ts";
import { runProgram } from "./run.ts";
import { runCampaign } from "./search.ts";
import { simplerPrograms } from "./shrink.ts";

await runCampaign({
  name: "programs",
  about: `Draws programs and what happens to their nodes, runs them on simulated machines, and checks the numbered guarantees by a ledger outside
of the nodes. At the end of each program all keys are erased, and nothing may be left of them.`,
  draw: drawProgram,
  simpler: simplerPrograms,
  async run(program, options) {
    const { violations, ledger, histories, visits, flushes } = await runProgram(program, options);
    const counts = { "entries in their ledgers": ledger.entries.length, histories: histories.size, visits, flushes };
    return { violations, counts, record: () => ledger.entries.map(formatEntry) };
  },
});
