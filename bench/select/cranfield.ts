/** Measures how well a system ranks, on the Cranfield collection of 1,400 abstracts and 225 queries. Every judged pair counts as relevant. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { RankingSystem } from "./systems.ts";
import type { Doc } from "./workload.ts";

const rankedDocs = 10;
/** That is the limit of a search in MaceKen, and both systems get the same words. */
const maxWords = 32;

/** Loads the collection into an empty system, and returns its mean nDCG@10. */
export async function meanNdcg(system: RankingSystem, folder: string): Promise<number> {
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  const recordsIn = (name: string): string[] =>
    read(name)
      .split(/^\.I .*$/m)
      .slice(1);
  await system.put(recordsIn("cran.all.1400").map(docOfRecord));
  const queries = recordsIn("cran.qry");
  const relevant = queries.map(() => new Set<number>());
  for (const [, query, doc] of read("cranqrel").matchAll(/^(\d+) +(\d+)/gm))
    relevant[Number(query) - 1]!.add(Number(doc));
  let sum = 0;
  for (const [at, query] of queries.entries()) {
    const words = [...new Set(query.match(/[a-z0-9]+/g))].slice(0, maxWords);
    const { value: ids } = await system.bestOfAny(words.join(" "));
    const wanted = relevant[at]!;
    sum += discountedGain(ids, wanted) / discountedGain([...wanted], wanted);
  }
  return sum / queries.length;
}

function docOfRecord(record: string, at: number): Doc {
  const [, title, body] = /\.T(.*?)\.A.*?\.W(.*)/s.exec(record)!;
  return { id: at + 1, title: title!, body: body!, status: "", amount: 0 };
}

function discountedGain(ids: readonly number[], relevant: ReadonlySet<number>): number {
  return ids.slice(0, rankedDocs).reduce((sum, id, rank) => sum + Number(relevant.has(id)) / Math.log2(rank + 2), 0);
}
