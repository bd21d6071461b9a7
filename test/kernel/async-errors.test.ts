/**
 * Goal: what `catch` and `finally` blocks of async handlers put right stays, whoever threw the error and whether they wait themselves, while all else that the
 * turn wrote which threw it is undone. Method: a library that lends one book, which must be back whatever happened; `notes` counts what must be undone.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ref, Rejection, Service, type Exclusive, type Messages } from "#maceken/index.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { appOf, script, Scripted } from "../lib/services.ts";

const admit = script((_, who: string) => {
  if (who === "stranger") throw new Rejection("unknown");
  return who;
});

class Library extends Service {
  static readonly exclusive: Exclusive<Library> = { messages: ["guarded"], maxMs: 5000 };
  static readonly messages: Messages<Library> = {
    finallyWaits: true,
    catchWaits: true,
    innerWaits: true,
    keepsReasons: true,
    keepsOutcomes: true,
    throwsAtOnce: true,
    throwsLater: true,
    replaces: true,
    replacesLater: true,
    reuses: true,
    guarded: true,
    asleep: true,
    fallsBack: true,
    closesBefore: true,
    catchesItsOwn: true,
    doesNotCatch: true,
    throwsAbove: true,
    throwsBeside: true,
    throwsInBlock: true,
    throwsAfterBlock: true,
    returnsInBlock: true,
    triesAgain: true,
    cannotBeKept: true,
  };
  books = 1;
  notes = 0;
  readonly closed = new Rejection("closed");
  readonly office = ref<Scripted>("office/office");

  async finallyWaits(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      await this.turn.sleep(1000);
    } finally {
      await this.turn.sleep(10);
      this.books++;
    }
  }
  async catchWaits(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      await this.turn.sleep(1000);
    } catch (error) {
      await this.turn.sleep(10);
      this.books++;
      throw error;
    }
  }
  /** The error goes on from a function that did not see it come. */
  async innerWaits(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      await this.turn.sleep(1000);
    } catch (error) {
      const giveBack = async () => {
        await this.turn.sleep(10);
        this.books++;
        throw error;
      };
      await giveBack();
    }
  }
  async keepsReasons(who: string): Promise<void> {
    this.books--;
    const reasons: unknown[] = [];
    const ask = async () => {
      try {
        await this.office.run(admit, who);
        await this.turn.sleep(1000);
      } catch (error) {
        reasons.push(error);
      }
    };
    await ask();
    this.books++;
    if (reasons.length > 0) throw reasons[0];
  }
  async keepsOutcomes(who: string): Promise<void> {
    this.books--;
    const outcomes = await Promise.allSettled([this.office.run(admit, who), this.turn.sleep(1000)]);
    this.books++;
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
    await this.turn.sleep(1000);
  }
  async throwsAtOnce(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      this.notes++;
      throw new Rejection("closed");
    } finally {
      this.books++;
    }
  }
  /** A wait between the throw and the compensation. */
  async throwsLater(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      this.notes++;
      throw new Rejection("closed");
    } catch (error) {
      await this.turn.sleep(0);
      throw error;
    } finally {
      this.books++;
    }
  }
  async replaces(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
    } catch {
      this.books++;
      throw new Rejection("another one");
    }
  }
  async fallsBack(who: string): Promise<void> {
    this.books--;
    let isKnown = true;
    try {
      await this.office.run(admit, who);
    } catch {
      this.books++;
      isKnown = false;
    }
    this.notes++;
    if (!isKnown) throw new Rejection("another one");
  }
  async closesBefore(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
    } finally {
      this.books++;
    }
    this.notes++;
    throw new Rejection("another one");
  }
  async catchesItsOwn(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      this.notes++;
      throw new Rejection("one");
    } catch (error) {
      this.books++;
      throw new Rejection(`another ${(error as Error).message}`);
    }
  }
  /** The block is about an answer that did not come: it came. */
  async doesNotCatch(who: string): Promise<string> {
    this.books--;
    try {
      await this.office.run(admit, who);
    } catch {
      return "refused";
    } finally {
      this.books++;
    }
    this.notes++;
    throw new Rejection("another one");
  }
  /** The inner function has ended well when the outer one throws. */
  async throwsAbove(who: string): Promise<void> {
    const lend = async () => {
      this.books--;
      try {
        return await this.office.run(admit, who);
      } finally {
        this.books++;
      }
    };
    await lend();
    this.notes++;
    throw new Rejection("another one");
  }
  async throwsBeside(who: string): Promise<void> {
    const lend = async (ms: number) => {
      this.books--;
      try {
        await this.turn.sleep(ms);
        this.notes++;
        if (ms === 1) throw new Rejection("another one");
      } finally {
        this.books++;
      }
    };
    await this.office.run(admit, who);
    await Promise.all([lend(1), lend(1000)]);
  }
  async throwsInBlock(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      throw new Rejection("one");
    } catch {
      await this.turn.sleep(1);
      this.books++;
      throw new Rejection("another one");
    }
  }
  async throwsAfterBlock(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
      throw new Rejection("one");
    } catch {
      await this.turn.sleep(1);
      this.books++;
    }
    this.notes++;
    throw new Rejection("another one");
  }
  async returnsInBlock(who: string): Promise<string> {
    const lend = async () => {
      this.books--;
      try {
        await this.office.run(admit, who);
        throw new Rejection("one");
      } catch {
        this.books++;
        return "back";
      }
    };
    const answer = await lend();
    this.notes++;
    throw new Rejection(`another one, ${answer}`);
  }
  async triesAgain(who: string): Promise<void> {
    this.books--;
    for (let tries = 0; ; tries++) {
      try {
        await this.office.run(admit, tries === 0 ? "stranger" : who);
        break;
      } catch {
      } finally {
        if (tries === 1) this.books++;
      }
    }
    this.notes++;
    throw new Rejection("another one");
  }
  /** A bug: nothing is said of what a block does that cannot be kept, but the call ends, and the node goes on. */
  async cannotBeKept(who: string): Promise<void> {
    try {
      await this.office.run(admit, who);
      throw new Rejection("one");
    } finally {
      this.books = new WeakMap() as never;
    }
  }
  async replacesLater(who: string): Promise<void> {
    this.books--;
    try {
      await this.office.run(admit, who);
    } catch {
      this.books++;
      await this.turn.sleep(0);
      throw new Rejection("another one");
    }
  }
  /** Gives back, then waits, then notes it. */
  async asleep() {
    return this.turn.sleep(1e6);
  }
  async guarded(ms: number): Promise<number> {
    this.books--;
    try {
      await this.turn.sleep(ms);
      return this.books;
    } finally {
      this.books++;
      await this.turn.sleep(1000);
      this.notes++;
    }
  }
  async reuses(who: string): Promise<void> {
    await this.office.run(admit, who);
    this.notes++;
    throw this.closed;
  }
}

function begin() {
  const test = new TestWorld();
  const a = test.node("a", appOf({ library: Library }, 1, "answer"), ["office"]);
  test.node("office", appOf({ office: Scripted }));
  test.pass(50);
  const library = (): Library => a.service<Library>("library");
  return { test, a, library };
}

function errorOf(
  method: string,
  who: string,
  restarts: boolean,
): { readonly code: string; readonly message: string; readonly books: number; readonly notes: number } {
  const { test, a, library } = begin();
  const ask = () => a.ask(`library.${method}`, [who], { key: "k" });
  let request = ask();
  // In the middle of a block that waits, if there is one.
  test.pass(5);
  if (restarts) {
    a.restart();
    request = ask();
  }
  test.pass(3000);
  assert.equal(a.kernel.state.suspended!.size, 0);
  const answer = a.answerOf(request)!;
  return {
    code: codeOf(answer),
    message: answer.ok ? "" : answer.error.message,
    books: library().books,
    notes: library().notes,
  };
}

const blocks = ["finallyWaits", "catchWaits", "innerWaits", "keepsReasons", "keepsOutcomes"];

describe("an error that a reply brings", () => {
  for (const method of blocks) {
    for (const restarts of [false, true]) {
      it(`undoes nothing when it is handed on: ${method}${restarts ? ", over a restart" : ""}`, () => {
        assert.deepEqual(errorOf(method, "stranger", restarts), {
          code: "rejection",
          message: "unknown",
          books: 1,
          notes: 0,
        });
      });
    }
  }

  for (const method of ["replaces", "replacesLater", "fallsBack"]) {
    it(`may be replaced by another one: ${method}`, () => {
      assert.deepEqual(errorOf(method, "stranger", false), {
        code: "rejection",
        message: "another one",
        books: 1,
        notes: 0,
      });
    });
  }
});

describe("a cancelled call", () => {
  for (const method of blocks.slice(0, 4)) {
    it(`keeps what its blocks do, also after they have waited: ${method}`, () => {
      const { test, a, library } = begin();
      const request = a.ask(`library.${method}`, ["ann"]);
      test.pass(500);
      const [call] = a.kernel.state.suspended!;
      test.world.operate(a.node, { kind: "cancelCall", id: idOf(call!.promise) });
      test.pass(3000);
      assert.equal(codeOf(a.answerOf(request)!), "MK_CANCELLED");
      assert.equal(library().books, 1);
    });
  }

  it("whose function has returned a promise ends, and the promise is left alone", () => {
    const { test, a } = begin();
    const request = a.ask("library.asleep", []);
    test.pass(500);
    const [call] = a.kernel.state.suspended!;
    test.world.operate(a.node, { kind: "cancelCall", id: idOf(call!.promise) });
    test.pass(1e6);
    assert.equal(codeOf(a.answerOf(request)!), "MK_CANCELLED");
    assert.equal(a.kernel.state.suspended!.size, 0);
  });

  it("that is cancelled again while a block waits leaves out the rest of the block, and keeps what came before", () => {
    const { test, a, library } = begin();
    const request = a.ask("library.guarded", [1e6]);
    for (const books of [0, 1]) {
      test.pass(500);
      assert.equal(library().books, books);
      const [call] = a.kernel.state.suspended!;
      test.world.operate(a.node, { kind: "cancelCall", id: idOf(call!.promise) });
    }
    test.pass(3000);
    assert.equal(codeOf(a.answerOf(request)!), "MK_CANCELLED");
    assert.deepEqual([library().books, library().notes], [1, 0]);
  });

  it("for its time limit lets the next one of its group in before its blocks have waited", () => {
    const { test, a, library } = begin();
    const requests = [1e6, 100].map((ms) => a.ask("library.guarded", [ms]));
    test.pass(5500);
    assert.deepEqual(
      requests.map((request) => a.answerOf(request)),
      [undefined, undefined],
    );
    assert.deepEqual([library().books, library().notes, a.kernel.state.suspended!.size], [1, 0, 2]);
    test.pass(3000);
    assert.equal(codeOf(a.answerOf(requests[0]!)!), "MK_CANCELLED");
    assert.deepEqual(a.answerOf(requests[1]!), { ok: true, value: 0 });
    assert.deepEqual([library().books, library().notes], [1, 2]);
  });
});

describe("an error of its own", () => {
  it("undoes its turn, and then the blocks around the await do what they are for", () => {
    assert.deepEqual(errorOf("throwsAtOnce", "ann", false), {
      code: "rejection",
      message: "closed",
      books: 1,
      notes: 0,
    });
  });
  for (const method of [
    "closesBefore",
    "catchesItsOwn",
    "doesNotCatch",
    "throwsAbove",
    "throwsBeside",
    "throwsInBlock",
    "throwsAfterBlock",
    "triesAgain",
  ]) {
    it(`undoes what is not in a block: ${method}`, () => {
      assert.deepEqual(errorOf(method, "ann", false), {
        code: "rejection",
        message: "another one",
        books: 1,
        notes: 0,
      });
    });
  }
  it("that is thrown above a block which returns is not lost", () => {
    assert.deepEqual(errorOf("returnsInBlock", "ann", false), {
      code: "rejection",
      message: "another one, back",
      books: 1,
      notes: 0,
    });
  });
  it("ends the call also when a block does what cannot be kept", () => {
    const { books, notes } = errorOf("cannotBeKept", "ann", false);
    assert.deepEqual([books, notes], [1, 0]);
  });
  it("undoes what was written before the throw, but not what a block does after it has waited", () => {
    assert.deepEqual(errorOf("throwsLater", "ann", false), {
      code: "rejection",
      message: "closed",
      books: 1,
      notes: 0,
    });
  });
  it("counts as handed on when it is older than the turn", () => {
    assert.deepEqual(errorOf("reuses", "ann", false), { code: "rejection", message: "closed", books: 1, notes: 1 });
  });
});
