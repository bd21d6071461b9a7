/** `npm run campaign -- check:deployed`: judges the checker's verdicts on drawn pairs of versions with real kernels. */
import { runCampaign } from "../../programs/search.ts";
import { judgePair } from "./judge.ts";
import { drawPair } from "./pairs.ts";

await runCampaign({
  name: "check:deployed",
  about: `Draws two versions of a shop, and checks their deployment. Real kernels must show each violation when they play its trace, and
must end well in random orders if the checker finds none.`,
  draw: drawPair,
  simpler: (pair) =>
    (["converts", "rollback"] as const).filter((name) => pair[name]).map((name) => ({ ...pair, [name]: false })),
  async run(pair) {
    try {
      return { violations: [], counts: { [await judgePair(pair)]: 1 }, record: () => [] };
    } catch (error) {
      return { violations: [{ rule: "real kernels agree", detail: String(error) }], counts: {}, record: () => [] };
    }
  },
});
