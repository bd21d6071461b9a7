/**
 * Goal: docs/internals/wire.md is enough to write a node in another language, and the pages on formats to read a data directory. Method: what was
 * written from them in Python (examples/python). Its node exchanges numbers with one of MaceKen while both are killed, and each end checks that every number
 * comes once and in order. What it reads of the directories of all releases is compared with what MaceKen reads.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { isDeepStrictEqual } from "node:util";
import { typedArrayNumber, viewLength } from "#maceken/codec/built-in.js";
import { refAddress } from "#maceken/codec/ref-value.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { call, Folder, type Started, withoutSlowTurns } from "../lib/harness.ts";
import { eventually } from "../lib/installation.ts";
import "../fixtures/everything-app.ts";
import { releases, unpackData } from "../fixtures/releases.ts";
import { freePorts } from "../lib/free-ports.ts";
import { Processes } from "../lib/processes.ts";
import { generator } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";

const example = fileURLToPath(new URL("../../examples/python/", import.meta.url));
const needed = `import sys, ssl, sqlite3, subprocess
subprocess.run(["openssl", "version"], capture_output=True)
print(sys.executable if sys.version_info >= (3, 10) else "", end="")`;
/** The program itself: "python3" may be a script that takes a second to find it. */
const python3 = spawnSync("python3", ["-c", needed], { encoding: "utf8" }).stdout ?? "";
const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const skip =
  python3 === "" && process.env["CI"] === undefined ? "python3 (3.10 or later) or openssl is not installed" : false;

test("a node in Python and one of MaceKen exchange numbers once and in order, whoever is killed", {
  skip,
}, async (t) => {
  t.diagnostic(`seed ${seed}`);
  const below = generator(seed);
  const folder = new Folder();
  const [port] = await freePorts(1);
  const startPython = (): Started => {
    const program = [join(example, "numbers.py"), join(folder.path, "python"), `127.0.0.1:${port}`];
    return new Processes().start([python3, ...program]);
  };
  let python = startPython();
  const [, peer] = await python.until(/--peer (\S+)/);
  const startNode = (): Started => {
    const options = ["--name", "numbers", "--data", "data", "--http", "0", "--listen", `127.0.0.1:${port}`];
    return folder.start(["run", join(example, "numbers.ts"), ...options, "--peer", peer!]);
  };
  let node = startNode();
  let url = await node.url();
  let most = 0;
  for (const killed of Array<string[]>(effort).fill(["python", "node", "python", "both"]).flat()) {
    most += 30;
    await call(url, "/numbers/start", most);
    await new Promise((resolve) => setTimeout(resolve, below(100)));
    if (killed !== "node") {
      await python.kill("SIGKILL");
      python = startPython();
    }
    if (killed !== "python") {
      await node.kill("SIGKILL");
      node = startNode();
      url = await node.url();
    }
  }
  const all = { sent: most, answered: most, taken: most, wrong: [] };
  await eventually("all numbers", async () => {
    const { body } = await call(url, "/numbers/reports");
    return isDeepStrictEqual(body, [all, all]) || body;
  });
  assert.doesNotMatch(withoutSlowTurns(node.stderr), /MK_/);

  await node.kill("SIGKILL");
  const log = spawnSync(python3, [join(example, "turn_log.py"), join(folder.path, "data")], { encoding: "utf8" });
  const asked = [...log.stdout.matchAll(/-> python: call \d+ numbers\.double\[(\d+)\]/g)].map(([, number]) =>
    Number(number),
  );
  // A snapshot replaces the turns before it, and comes after many starts.
  const first = effort === 1 ? 1 : asked[0]!;
  const expected = Array.from({ length: most + 1 - first }, (_, i) => first + i);
  assert.deepEqual(asked, expected, log.stderr);
});

/** As state.py prints it. */
function plain(value: unknown, above: Set<unknown>): unknown {
  if (typeof value === "bigint") return Number(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value).replace("inity", "").toLowerCase();
  if (typeof value !== "object" || value === null) return value ?? null;
  if (above.has(value) || above.size === 100) return null;
  above.add(value);
  const shown = plainObject(value, (each) => plain(each, above));
  above.delete(value);
  return shown;
}

function plainObject(value: object, show: (value: unknown) => unknown): unknown {
  const address = refAddress(value);
  if (address !== undefined) return address;
  const names = Object.getOwnPropertyNames(value);
  const isDense = Array.isArray(value) && names.length === value.length + 1;
  if (isDense || value instanceof Set) return Array.from(value as Iterable<unknown>, show);
  if (value instanceof Map) return Array.from(value, (entry) => entry.map(show));
  if (value instanceof Date) return show(value.getTime());
  if (value instanceof RegExp) return [value.source, value.flags, value.lastIndex];
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString("hex");
  if (ArrayBuffer.isView(value))
    return [typedArrayNumber(value), value.byteOffset, viewLength(value), show(value.buffer)];
  const shown = names.filter((name) => !Array.isArray(value) || name !== "length");
  return Object.fromEntries(shown.map((name) => [name, show((value as Record<string, unknown>)[name])]));
}

for (const release of releases())
  test(`the state that ${release.version} wrote, read in Python, is what MaceKen reads`, { skip }, () => {
    const directory = unpackData(release.path("data"), join(new Folder().path, "data"));
    const options = { encoding: "utf8", maxBuffer: 1e8 } as const;
    const { stdout, stderr } = spawnSync(python3, [join(example, "state.py"), directory], options);
    const expected: string[] = [];
    for (const [name, service] of readDirectory(directory).kernel.view.state.services)
      for (const [field, value] of Object.entries(service))
        expected.push(`${name}.${field} = ${JSON.stringify(plain(value, new Set()))}`);
    // Code outside of a class cannot see its private fields.
    const withoutPrivates = (name: string, value: unknown): unknown => (name.startsWith("#") ? undefined : value);
    const found = [...stdout.matchAll(/^(.+?) = (.*)$/gm)].map(
      ([, field, value]) => `${field} = ${JSON.stringify(JSON.parse(value!), withoutPrivates)}`,
    );
    assert.deepEqual(found, expected, stderr);
  });

test("data of a newer format are refused, not misread", { skip }, () => {
  for (const [file, known, newer] of [
    [/manifest$/, "format 1", "format 3"],
    [/^log-/, "MKG1", "MKG2"],
    [/^snapshot-/, "MKS1", "MKS2"],
  ] as const) {
    const directory = unpackData(releases()[0]!.path("data"), join(new Folder().path, "data"));
    for (const name of readdirSync(directory).filter((each) => file.test(each))) {
      const path = join(directory, name);
      writeFileSync(path, readFileSync(path, "latin1").replace(known, newer), "latin1");
    }
    const { stderr } = spawnSync(python3, [join(example, "turn_log.py"), directory], { encoding: "utf8" });
    assert.match(stderr, /has format \d, and this program reads only up to format \d/, newer);
  }
  // Records without a patch: one that names format 9, and one with the flag 512.
  for (const [bytes, said] of [
    ["00000000 20 09 01 00", /a record has format 9/],
    ["00000000 8004 01 00", /flags 512, of a newer format/],
  ] as const) {
    const program = `import data_directory; data_directory.checked_record(bytes.fromhex("${bytes}"))`;
    assert.match(spawnSync(python3, ["-c", program], { cwd: example, encoding: "utf8" }).stderr, said);
  }
});
