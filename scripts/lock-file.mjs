// A lock between commands of this repository that may be started at the same time, such as `npm run dev` and `npm test`.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout } from "node:timers/promises";

const pollMs = 100;

/** Takes the lock until this process ends, and returns whether it was free. A lock whose owner was killed counts as free. */
export function tryLock(file) {
  mkdirSync(dirname(file), { recursive: true });
  if (isAbandoned(file)) rmSync(file, { force: true });
  try {
    writeFileSync(file, String(process.pid), { flag: "wx" });
  } catch (error) {
    if (error.code === "EEXIST") return false;
    throw error;
  }
  process.on("exit", () => rmSync(file, { force: true }));
  return true;
}

/** Waits for the lock. After two seconds, it says that it waits for this `holder`. */
export async function waitForLock(file, holder) {
  for (let waitedMs = 0; !tryLock(file); waitedMs += pollMs) {
    if (waitedMs === 2_000) console.error(`Waiting for ${holder} (${file} has its process id).`);
    await setTimeout(pollMs);
  }
}

function isAbandoned(file) {
  try {
    const owner = readFileSync(file, "utf8");
    if (owner !== "") process.kill(Number(owner), 0);
    return false;
  } catch (error) {
    // The owner does not exist. If the file is gone instead, another process may have made it again by now.
    return error.code === "ESRCH";
  }
}
