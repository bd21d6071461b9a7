/** The owner of all records of a realm: the adapter's messages, cascades that take several turns, and expiry. */
import { type Messages, Rejection, Service } from "maceken";
import { trialCode } from "../steps/steps.ts";
import type { LoginBatch, LoginChange, LoginResult, LoginSchema, LoginStep, RecordVersion } from "../steps/steps.ts";
import { type ChangeStamps, renewStamp, stampOfRecords } from "./change-stamps.ts";
import { findRecords, isCurrentVersion } from "./reading.ts";
import { type RecordOwner, RecordWriter } from "./record-writer.ts";
import { unusedExpirySteps } from "./unused.ts";

/**
 * The database of one instance of Better Auth. Declare it as a kind, with `LoginRow` below it, and give one of its keys to
 * `macekenAdapter`. Override `changed` to keep your own keys in step with it. It deletes expired sessions, tokens and API keys every hour.
 * @example
 * class Accounts extends Logins {
 *   signUps = 0;
 *   protected override changed({ model, before }: LoginChange) {
 *     if (model === "user" && before === undefined) this.signUps++;
 *   }
 * }
 * export default app({ version: 1 })
 *   .keyed("logins/:realm", Accounts)
 *   .keyed("logins/:realm/loginRows/:id", LoginRow);
 */
export class Logins extends Service {
  /** No request over HTTP reaches these messages, whatever `authenticate` admits. */
  static readonly messages: Messages<Logins> = {
    read: { from: "program", failure: "answer", readOnly: true },
    unchanged: { from: "program", failure: "answer", readOnly: true },
    write: { from: "program", failure: "answer" },
  };
  /** The parameter of this key's path. */
  readonly realm: string;
  /** Numbers the records for which Better Auth makes no ID. */
  private lastSerial = 0;
  /** The schema of the latest write as JSON, for the timer. */
  private schemaText = "";
  private readonly changeStamps: ChangeStamps = new Map();

  constructor(realm: string) {
    super();
    this.realm = realm;
  }

  /**
   * Runs inside the turn that creates, updates or deletes a record, so its changes and messages take effect exactly once. If it
   * returns a reply, Better Auth's request waits for that. If it throws a Rejection, the write is undone. It also runs in the
   * trial turns of a transaction, which are undone.
   */
  protected changed(_change: LoginChange): PromiseLike<unknown> | void {}

  /** For the adapter: finds or counts one page of records. */
  read(step: LoginStep): LoginResult {
    // During a deployment, a login of 0.9.0 still asks for this count. With 0, it would open all routes to API keys.
    if (step.model === "maceken.strictLogin") return { records: [], count: 1 };
    return findRecords(this.realm, step);
  }

  /**
   * For the adapter: returns a stamp if all these records still exist with the same content, and otherwise undefined. With the
   * stamp of the previous call, it seldom has to load them.
   */
  unchanged(versions: readonly RecordVersion[], previous: string | undefined): string | undefined {
    const ids = versions.map(([, id]) => id);
    const stamp = stampOfRecords(this.changeStamps, ids);
    return stamp === previous || versions.every((version) => isCurrentVersion(this.realm, version)) ? stamp : undefined;
  }

  /** For the adapter: runs the steps in one turn, and answers when their cascades and the replies of `changed` are done. */
  write({ schema, steps, expected, isTrial }: LoginBatch): LoginResult | Promise<LoginResult> {
    const writer = this.#writer(schema);
    const result = writer.applyAll(steps, expected);
    if (isTrial) throw new Rejection("this turn was only a trial", { code: trialCode, result });
    this.#keepSchema(schema);
    return this.#conclude(writer, schema, result);
  }

  #writer(schema: LoginSchema): RecordWriter {
    const owner: RecordOwner = {
      realm: this.realm,
      now: this.turn.now(),
      nextSerial: () => ++this.lastSerial,
      changed: (change) => {
        renewStamp(this.changeStamps, change);
        return this.changed(change);
      },
    };
    return new RecordWriter(owner, schema);
  }

  #conclude<T>({ replies, unfinished }: RecordWriter, schema: LoginSchema, result: T): T | Promise<T> {
    if (unfinished.length > 0) replies.push(this.turn.send(this.finishSteps, schema, unfinished));
    return replies.length === 0 ? result : this.answerAfter(replies, result);
  }

  // Calls can be suspended here while a user upgrades MaceKen, so this method must keep its name and its text.
  private async answerAfter<T>(replies: readonly PromiseLike<unknown>[], result: T): Promise<T> {
    await Promise.all(replies);
    return result;
  }

  private finishSteps(schema: LoginSchema, steps: readonly LoginStep[]): Promise<undefined> | undefined {
    const writer = this.#writer(schema);
    writer.applyAll(steps, []);
    return this.#conclude(writer, schema, undefined);
  }

  #keepSchema(schema: LoginSchema): void {
    if (this.schemaText === "") this.turn.every(this.removeExpired, "1 h");
    const text = JSON.stringify(schema);
    if (text === this.schemaText) return;
    // A record enters the index of expiries when it is written. Those of a model that did not expire before are written again.
    const { expiring } = JSON.parse(this.schemaText || text) as LoginSchema;
    for (const { model, expiresAt } of schema.expiring) {
      if (expiring.some((each) => each.model === model)) continue;
      const where = [{ field: expiresAt, operator: "ne", value: null }];
      void this.turn.send(this.finishSteps, schema, [{ action: "update", model, where, isBulk: true }]);
    }
    this.schemaText = text;
  }

  private removeExpired(): Promise<undefined> | undefined {
    const schema = JSON.parse(this.schemaText) as LoginSchema;
    const now = this.turn.now();
    const steps = schema.expiring.map(({ model, expiresAt }): LoginStep => {
      const where = [{ field: expiresAt, operator: "lt", value: now }];
      return { action: "remove", model, where, expiresBefore: now, isBulk: true };
    });
    // These get their own turns, so that a deletion which `changed` refuses does not keep the expired sessions.
    for (const step of unusedExpirySteps(schema, now)) void this.turn.send(this.finishSteps, schema, [step]);
    return this.finishSteps(schema, steps);
  }
}
