/**
 * Plays a drawn history on a real node, erases some keys, and judges `maceken purge` by the bytes of the node's files. Each value and
 * each name is a random token. The history notes by which way a token has left its key, so the judge knows which line of the purge may
 * excuse it. Then it does only what those lines say, purges again, and accepts no token at all. It uses nothing of src/.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { post } from "../lib/post.ts";
import { Random } from "../lib/random.ts";
import { until } from "../lib/until.ts";
import { Folder, type Started } from "../lib/harness.ts";

const program = `import { app, direct, effect, list, ref, Rejection, Service } from "maceken";
const effects = { mail: effect(async (_, text: string) => {}) };
export class Patient extends Service {
  static messages = { write: { creates: true }, get: { readOnly: true }, refuse: true, fail: true, plan: true, mail: true, defer: true, leave: true,
    later: { guard: () => false } };
  static lists = {
    byText: list((p: Patient) => ({ group: [p.text], row: p.id }), { unique: true }),
    all: list((p: Patient) => ({ group: [p.text], order: p.id, row: p.text }), { global: true }),
  };
  text = ""; roles = {}; reminder;
  constructor(readonly clinic: string, readonly id: string) { super(); }
  write(text: string) { this.text = text; this.roles[text] = true; }
  get(times: number) { return this.text.repeat(times); }
  refuse() { throw new Rejection(this.text); }
  fail() { void this.crash(this.text); }
  async crash(text: string) { await this.turn.sleep(0); throw new Error(text); }
  plan() {
    if (this.reminder) this.turn.cancel(this.reminder, this.text);
    this.reminder = this.remind(this.text);
    this.turn.every(this.later, { periodMs: "9 d", name: this.text }, this.text);
  }
  async remind(text: string) { await this.turn.sleep("90 d"); this.text = text; }
  mail() { void this.turn.outside("mail", this.text); }
  defer() { void ref(Patient, this.clinic, this.id).later(this.text); }
  later(text: string) {}
  leave(mails: boolean) { if (mails) this.mail(); this.turn.erase(); }
}
export class Clinic extends Service {
  static messages = { open: { creates: true }, show: { readOnly: true }, refuse: true, fail: true, watch: true, cancelled: true, defer: true, finish: true, leave: true,
    later: { guard: (clinic: Clinic) => clinic.isDone } };
  isDone = false; jobs = [];
  constructor(readonly id: string) { super(); }
  open() {}
  show(id: string, times = 1) { return direct(Patient, this.id, id).get(times); }
  refuse(id: string) { direct(Patient, this.id, id).refuse(); }
  fail(id: string) { void this.crash(this.show(id)); }
  async crash(text: string) { await this.turn.sleep(0); throw new Error(text); }
  watch(id: string) { this.jobs.push(this.wait(this.show(id))); }
  cancelled(id: string) { this.turn.cancel(this.wait(this.show(id))); }
  async wait(text: string) { await Promise.all([text, this.turn.sleep("90 d")]); }
  defer(id: string) { void ref(Clinic, this.id).later(this.show(id)); }
  later(text: string) {}
  finish(what: string) {
    if (what === "messages") this.isDone = true;
    else for (const job of this.jobs.splice(0)) this.turn.cancel(job);
  }
  leave() { this.turn.erase(); }
}
export default app({ version: 1, failure: "answer" }).keyed("clinics/:clinic", Clinic).keyed("clinics/:clinic/patients/:id", Patient).outside(effects);
`;

export interface Trial {
  readonly seed: number;
  readonly sleeps: boolean;
  /** The node is killed before the first purge. */
  readonly isStopped?: boolean;
  readonly parts?: number;
  /** The URL of a database for the log. The node's working copy is searched then. */
  readonly log?: string;
}

interface Copy {
  readonly where: string;
  readonly what: string;
  readonly expiresAt?: string;
  readonly owner?: string;
}

interface Patient {
  readonly clinic: string;
  readonly id: string;
  readonly texts: string[];
}

const keepAnswersMs = 3_000;
/** Where a message to the clinic leaves the text of its patient. */
const placesOf = {
  show: "answers",
  refuse: "answers",
  fail: "deadLetters",
  watch: "timers",
  defer: "messages",
  cancelled: undefined,
};
const placesInState = ["answers", "deadLetters", "timers", "messages", "effects", "pauses"];

export class PurgedClinic extends Folder {
  readonly #trial: Trial;
  readonly #random: Random;
  #node!: Started;
  #url = "";
  /** The tokens that only erased keys had. */
  readonly #erased: string[] = [];
  /** By token: the places that may still have it. */
  readonly #excuses = new Map<string, string[]>();
  /** This clinic stays, and the other one is erased as a whole. */
  readonly #kept: string;
  readonly #closed: string;

  constructor(trial: Trial) {
    super();
    this.#trial = trial;
    this.#random = new Random(trial.seed);
    this.#kept = this.#token();
    this.#closed = this.#token();
    // A log in a database keeps the names of properties, as its purge says.
    this.write("clinic.ts", trial.log === undefined ? program : program.replace("this.roles[text] = true;", ""));
    mkdirSync(join(this.path, "data"));
  }

  async judge(): Promise<void> {
    const { isStopped = false } = this.#trial;
    await this.#up();
    await this.#json("effects", "pause", "data", "mail");
    // A process that follows a kill writes down each input that it runs.
    await this.#node.kill("SIGKILL");
    await this.#up();
    await this.#erase(await this.#play());
    if (isStopped) await this.#node.kill("SIGKILL");
    const copies: Copy[] = (await this.#json("purge", "data")).copies;
    const listed = copies.filter(({ what }) => /\buntil\b/.test(what)).map(({ where }) => where);
    // A killed part may not have stored the last acknowledgements, and then still has the rows that it has sent.
    const isExcused = (token: string, file: string): boolean =>
      (isStopped && listed.includes("outboxMessages") && /part-[1-9]/.test(file)) ||
      (this.#excuses.get(token) ?? []).some((place) => listed.includes(place));
    const found = this.#search(this.#erased);
    assert.deepEqual(
      found.filter(({ token, file }) => !isExcused(token, file)),
      [],
    );
    assert.ok(
      found.some(({ token }) => token === this.#closed),
      "the search finds the name in the pause",
    );
    assert.deepEqual(
      copies.flatMap(({ owner }) => owner ?? []),
      [`clinics/${this.#closed}`],
    );
    assert.ok(listed.includes("exports"));

    if (isStopped) await this.#up();
    for (const copy of copies) await this.#follow(copy);
    await this.#settle();
    const later: Copy[] = (await this.#json("purge", "data")).copies;
    assert.deepEqual(this.#search(this.#erased), []);
    // Answers on disk are counted by the minute.
    const over = placesInState.filter((place) => place !== "answers" || !this.#trial.sleeps);
    assert.deepEqual(
      later.filter(({ where }) => over.includes(where)),
      [],
    );
    assert.notDeepEqual(this.#search([this.#kept]), []);
    await this.#node.kill("SIGTERM");
  }

  async #play(): Promise<Patient[]> {
    const random = this.#random;
    const clinics = [this.#kept, this.#closed];
    const patients = [...clinics, ...clinics, this.#kept].map(
      (clinic): Patient => ({ clinic, id: this.#token(), texts: [] }),
    );
    for (const clinic of clinics) {
      await this.#post(`${clinic}/open`, []);
      await this.#json("effects", "pause", "data", "--owner", `clinics/${clinic}`);
    }
    this.#excuse(this.#closed, "pauses");
    for (let step = 0; step < 50; step++) {
      const { clinic, id, texts } = patients[step] ?? random.from(patients);
      const text = this.#token();
      texts.push(text);
      await this.#post(`${clinic}/patients/${id}/write`, [text]);
      // The first patient gets no work, which could keep it awake.
      if (id === patients[0]!.id) continue;
      if (step % 15 === 14) await this.#settle();
      const times = random.from([1, 100]);
      const key = random.chance(70) ? this.#token() : undefined;
      if (random.chance(50)) {
        const method = random.from(["get", "refuse", "fail", "plan", "plan", "mail", "defer"]);
        await this.#post(`${clinic}/patients/${id}/${method}`, method === "get" ? [times] : [], key);
        continue;
      }
      const [method, place] = random.from(Object.entries(placesOf));
      await this.#post(`${clinic}/${method}`, method === "show" ? [id, times] : [id], key);
      const isKept = clinic === this.#kept && (place !== "answers" || key !== undefined);
      if (isKept && place !== undefined) this.#excuse(text, place);
    }
    await this.#settle();
    const isAsleep = async (): Promise<boolean> => (await this.#json("status", "data")).sleep?.asleep > 0;
    if (this.#trial.sleeps) await until("keys sleep", isAsleep);
    return patients;
  }

  async #erase(patients: readonly Patient[]): Promise<void> {
    for (const { clinic, id, texts } of patients) {
      this.#erased.push(id, ...texts);
      if (clinic === this.#closed) continue;
      const mails = this.#random.chance(40);
      // A client may make its idempotency key of the name.
      const key = this.#random.chance(30) ? `leave-${id}` : undefined;
      await this.#post(`${clinic}/patients/${id}/leave`, [mails], key);
      if (mails) for (const token of [id, texts.at(-1)!]) this.#excuse(token, "effects");
      if (key !== undefined) this.#excuse(id, "answers");
    }
    this.#erased.push(this.#closed);
    await this.#post(`${this.#closed}/leave`, [], this.#token());
    await this.#settle();
  }

  /** Brings about what the line names as the end of its copy. */
  async #follow({ where, what, expiresAt }: Copy): Promise<void> {
    if (where === "answers") {
      const stated = Date.parse(/\d{4}-\S+Z/.exec(what)![0]);
      const waitMs = stated + (expiresAt === undefined ? keepAnswersMs : 0) - Date.now();
      assert.ok(waitMs <= keepAnswersMs + 100, what);
      await delay(Math.max(0, waitMs + 100));
    } else if (where === "deadLetters") await this.#json("dead", "drop", "data", "--all");
    else if (where === "effects") await this.#json("effects", "drop", "data", "--all");
    else if (where === "pauses")
      await this.#json(...what.split("until: maceken ")[1]!.replace(" --log URL", "").split(" "));
    else if (where === "timers" || where === "messages") await this.#post(`${this.#kept}/finish`, [where]);
  }

  /** Sorted files store only the end of a name whose beginning equals that of its neighbour, so the search leaves the beginning out. */
  #search(tokens: readonly string[]): { token: string; file: string; near: string }[] {
    const root = join(this.path, "data");
    try {
      return readdirSync(root, { recursive: true, encoding: "utf8" }).flatMap((file) => {
        const bytes = statSync(join(root, file)).isFile() ? readFileSync(join(root, file)) : Buffer.alloc(0);
        return tokens.flatMap((token) => {
          const at = Math.max(bytes.indexOf(token.slice(4)), bytes.indexOf(Buffer.from(token.slice(4), "utf16le")));
          return at < 0 ? [] : [{ token, file, near: bytes.toString("latin1", Math.max(0, at - 80), at + 40) }];
        });
      });
    } catch (error) {
      // A merge has replaced a file since the listing.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      return this.#search(tokens);
    }
  }

  #token(): string {
    return Array.from({ length: 16 }, () => this.#random.from([..."abcdefghijklmnopqrstuvwxyz"])).join("");
  }

  #excuse(token: string, place: string): void {
    this.#excuses.set(token, [...(this.#excuses.get(token) ?? []), place]);
  }

  async #up(): Promise<void> {
    const { sleeps, parts = 1, log } = this.#trial;
    const location = log === undefined ? ["--data", "data"] : ["--log", log];
    const options = ["--parts", `${parts}`, "--keep-answers", `${keepAnswersMs} ms`, "--audit", "off"];
    const args = ["run", "clinic.ts", "--name", "data", ...location, "--http", "0", ...options];
    this.#node = this.start(args, {
      NODE_ENV: sleeps ? "development" : "production",
      ...(log && { TMPDIR: join(this.path, "data") }),
    });
    this.#url = await this.#node.url();
  }

  /** Waits until no turn runs any more. */
  async #settle(): Promise<void> {
    let before = -1;
    await until("the node is quiet", async () => {
      await delay(this.#trial.sleeps ? 300 : 20);
      const { executed, durable, waitingMessages } = await this.#json("status", "data");
      const isQuiet = executed === before && durable === executed && waitingMessages === 0;
      before = executed;
      return isQuiet;
    });
  }

  async #post(path: string, args: readonly unknown[], key?: string): Promise<void> {
    const headers = key === undefined ? {} : { "idempotency-key": key };
    await until(`${path} is accepted`, async () => {
      const response = await post(`${this.#url}/clinics/${path}`, args, headers);
      const text = await response.text();
      if (response.status !== 503)
        assert.equal(response.status, path.endsWith("refuse") ? 409 : 200, `${path}: ${text}`);
      return response.status !== 503;
    });
  }

  async #json(...args: string[]): Promise<any> {
    const { log } = this.#trial;
    const { code, stdout, stderr } = await this.ask(...args, ...(log === undefined ? [] : ["--log", log]), "--json");
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout);
  }
}
