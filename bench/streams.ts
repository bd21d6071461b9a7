/**
 * `npm run bench -- streams`: how quickly a change reaches its page beside many idle pages, what many conversations cost whose tokens
 * stream to their pages, and the bytes of a token on the wire and in the log. Nodes and pages are processes of their own.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { pause } from "./lib/case.ts";
import { Child } from "./lib/child.ts";
import { ownInstallation } from "./lib/installation.ts";
import { Readings, saveOption } from "./lib/readings.ts";
import { round } from "./lib/report.ts";
import { quantile } from "./lib/statistics.ts";
import type { ChatUsage } from "./nodes/chat.ts";
import { tokenMs } from "./programs/tokens.ts";

const { idle, conversations, seconds, profile, save } = campaignOptions({
  command: "npm run bench -- streams",
  about:
    "Measures live pages beside idle ones, and answers that an effect yields token by token. Takes about five minutes.",
  options: {
    idle: { default: 10_000, help: "the idle pages, which need as many file descriptors; 0 leaves this part out" },
    conversations: { default: 200, help: "the conversations that stream at once; 0 leaves out all that has tokens" },
    seconds: { default: 60, help: "the length of each measurement; in a minute, each page renews its request" },
    profile: { default: false, help: "writes a .cpuprofile of each node" },
    save: saveOption,
  },
  again: "Each run does the same work.",
});

/** A page shows this many messages of 400 bytes beside the answer that grows. */
const shownMessages = 20;
const readings = new Readings();
const hourMs = 3_600_000;
const folder = mkdtempSync(fileURLToPath(new URL("../.maceken-streams-", import.meta.url)));
process.on("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

interface ChatNode {
  readonly child: Child;
  readonly port: number;
  usage(): Promise<ChatUsage>;
}

async function startChat(): Promise<ChatNode> {
  const child = await Child.start({
    module: new URL("nodes/chat.ts", import.meta.url),
    installation: ownInstallation(),
    args: [mkdtempSync(join(folder, "data-"))],
    nodeArgs: ["--expose-gc", ...(profile ? ["--cpu-prof", `--cpu-prof-dir=${process.cwd()}`] : [])],
  });
  return { child, port: await child.call<number>("port"), usage: () => child.call("usage") };
}

const startPages = (): Promise<Child> => Child.start({ module: new URL("nodes/chat-pages.ts", import.meta.url) });

const keysOf = (name: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${name}${at}`);

async function openPages({ child, port }: ChatNode, pages: Child, keys: string[]): Promise<void> {
  await child.call("open", { keys, messages: shownMessages });
  await pages.call("open", { port, keys });
}

/** Two nodes get changes in turn, so both meet the same load of the machine. Only one of them has the idle pages. */
async function measureIdlePages(): Promise<void> {
  const [alone, crowded, page] = await Promise.all([startChat(), startChat(), startPages()]);
  const idlePages = await Child.start({ module: new URL("nodes/idle-pages.ts", import.meta.url) });
  await openPages(alone, page, ["alone"]);
  await openPages(crowded, page, ["crowded"]);
  const keys = keysOf("idle", idle);
  await crowded.child.call("open", { keys, messages: 1 });
  const heapBefore = await crowded.child.call<number>("heapBytes");
  const openingMs = performance.now();
  await idlePages.call("open", { port: crowded.port, keys }, hourMs);
  readings.add(`opening ${idle.toLocaleString("en-US")} idle pages`, (performance.now() - openingMs) / 1_000, "s");
  const heapBytes = (await crowded.child.call<number>("heapBytes")) - heapBefore;

  const times = { alone: [] as number[], crowded: [] as number[] };
  const [aloneBefore, crowdedBefore] = [await alone.usage(), await crowded.usage()];
  const beginMs = performance.now();
  while (performance.now() - beginMs < seconds * 1_000)
    for (const [key, { port }] of Object.entries({ alone, crowded })) {
      times[key as "alone"].push(await page.call<number>("change", { port, key }));
      await pause(tokenMs);
    }
  const [aloneAfter, crowdedAfter] = [await alone.usage(), await crowded.usage()];
  const extraMs =
    crowdedAfter.processorMs - crowdedBefore.processorMs - (aloneAfter.processorMs - aloneBefore.processorMs);

  console.log(
    `${idle} idle pages, of which ${crowdedAfter.listeners - 1} listen at the end; ${times.alone.length} changes`,
  );
  for (const [name, share] of Object.entries({ median: 0.5, "99th percentile": 0.99 })) {
    const [aloneMs, crowdedMs] = [quantile(times.alone, share), quantile(times.crowded, share)];
    const options = {
      note: `${round(crowdedMs)} to ${round(aloneMs)} ms`,
      limit: share === 0.5 ? { max: 2 } : undefined,
    };
    readings.add(
      `latency of a live page with the idle pages, relative to none, ${name}`,
      crowdedMs / aloneMs,
      "times",
      options,
    );
  }
  readings.add("processor time that the idle pages add", extraMs / (performance.now() - beginMs), "cores");
  readings.add("heap of an idle page", heapBytes / idle / 1024, "KiB");
  await Promise.all([page, idlePages].map((each) => each.stop()));
  await Promise.all([alone, crowded].map(({ child }) => child.stop()));
}

interface Streamed {
  /** From `yield` to the page, for each token. */
  readonly delaysMs: number[];
  readonly cores: number;
  readonly wireBytesPerToken: number;
  readonly logBytesPerToken: number;
}

/** Streams one answer in each of these new conversations. */
async function stream(node: ChatNode, pages: Child, keys: string[], tokens: number): Promise<Streamed> {
  await openPages(node, pages, keys);
  const [before, receivedBefore] = [await node.usage(), await pages.call<number>("receivedBytes")];
  const yieldedMs = await node.child.call<number[][]>("answer", { keys, tokens }, hourMs);
  const shownMs = await pages.call<number[][]>("shown", { keys, tokens });
  const [after, receivedAfter] = [await node.usage(), await pages.call<number>("receivedBytes")];
  await pages.call("close");
  return {
    delaysMs: yieldedMs.flatMap((times, page) => times.map((atMs, index) => shownMs[page]![index]! - atMs)),
    // The time that the tokens should take is the divisor, so a node that falls behind does not look cheaper.
    cores: (after.processorMs - before.processorMs) / (tokens * tokenMs),
    wireBytesPerToken: (receivedAfter - receivedBefore) / (keys.length * tokens),
    logBytesPerToken: (after.logBytes - before.logBytes) / (keys.length * tokens),
  };
}

async function measureTokens(): Promise<void> {
  const [node, pages] = await Promise.all([startChat(), startPages()]);
  const tokens = Math.ceil((seconds * 1_000) / tokenMs);
  const lengths = [Math.ceil(tokens / 15), tokens];
  for (const length of lengths) {
    const { delaysMs, wireBytesPerToken, logBytesPerToken } = await stream(node, pages, [`single${length}`], length);
    const one = `one answer of ${length.toLocaleString("en-US")} tokens`;
    readings.add(`${one}: a token on the wire`, wireBytesPerToken, "bytes", { limit: { max: 100 } });
    readings.add(`${one}: a token in the log`, logBytesPerToken, "bytes");
    readings.add(`${one}: from \`yield\` to the page, 99th percentile`, quantile(delaysMs, 0.99), "ms");
  }
  // The first round lets the engine compile the code.
  await stream(node, pages, keysOf("warm", conversations), 250);
  const many = await stream(node, pages, keysOf("chat", conversations), tokens);
  const all = `${conversations} conversations`;
  const [medianMs, slowMs] = [quantile(many.delaysMs, 0.5), quantile(many.delaysMs, 0.99)];
  readings.add(`${all}: processor time of the node`, many.cores, "cores", { limit: { max: 1.3 } });
  readings.add(`${all}: from \`yield\` to the page, median`, medianMs, "ms");
  readings.add(`${all}: from \`yield\` to the page, 99th percentile`, slowMs, "ms", { limit: { max: 500 } });
  readings.add(`${all}: a token on the wire`, many.wireBytesPerToken, "bytes", { limit: { max: 100 } });
  readings.add(`${all}: a token in the log`, many.logBytesPerToken, "bytes");
  await pages.stop();
  await node.child.stop();
}

if (idle > 0) await measureIdlePages();
if (conversations > 0) await measureTokens();
process.exitCode = readings.finish(save);
