/** Goal: each rule of the judge notices its fault, and accepts what is right. Method: short ledgers, with one violation planted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { answering, holding, programOf } from "./found.ts";
import { judge, type rules } from "./judge.ts";
import type { Entry, Facts, What } from "./ledger.ts";

/**
 * Reads a ledger from text. An entry is `[CALL] WHAT [ID] FACT…`, and the ID is the call's if it is left out. Before it,
 * `~` says that it was undone, each `>` is a block around it, and `+` and `-` put it only into the wrong or the right ledger.
 * "committed" and "gave-up" end a turn, and "again" begins its next run. The calls from 50 on are in the other app.
 */
function ledgerOf(text: string, isWrong: boolean): Entry[] {
  const entries: Entry[] = [];
  let [turn, previous] = [1, -1];
  for (const line of text.split(/[;\n]/).filter((each) => each.trim() !== "")) {
    const [, marks = "", call, what, rest = ""] = /^([-+~> ]*)(\d+)? ?([a-z-]+)(.*)$/.exec(line)!;
    if (marks.includes(isWrong ? "-" : "+")) continue;
    const words = rest.trim().split(" ");
    const id = words.find((word) => /^\d+$/.test(word)) ?? call ?? "";
    const app = Number(call ?? id) >= 50 ? "billing" : "shop";
    const where = call && { call, key: `${app}/0`, previous, depth: marks.split(">").length - 1 };
    const isKept = call !== undefined && !marks.includes("~");
    if (what !== "again" && what !== "gave-up")
      entries.push({
        at: entries.length,
        turn,
        app,
        what: what as What,
        id,
        isKept,
        ...where,
        ...factsOf(what!, words),
      });
    if (call !== undefined) previous = entries.length - 1;
    if (what === "again") previous = -1;
    if (what === "committed" || what === "gave-up") turn++;
  }
  return entries;
}

/** `TypeError#3` is an error with its tag, and `2:race` an operand with the join around it. */
function factsOf(what: string, words: readonly string[]): Facts {
  const [code, tag] = words.find((word) => /^[A-Z]/.test(word))?.split("#") ?? [];
  const operands = words.filter((word) => word.includes(":")).map((word) => word.split(":").filter(Boolean));
  const word = words.find((each) => /^[a-z]+$/.test(each));
  return {
    ...(code && { error: { code, ...(tag && { tag }), ...(word === "callee" && { isFromCallee: true }) } }),
    ...((what === "awaited" || operands.length > 0) && { operands: operands.map(([id, ...joins]) => ({ id, joins })) }),
    ...(what === "began" && { kind: "async" }),
    ...(["started", "entered", "ordered"].includes(what) && { kind: word }),
    ...(what === "performed" && { idempotencyKey: word }),
    ...(word === "held" && { isHeld: true }),
    ...(word === "cancel" && { command: word }),
  } as Facts;
}

/** The job 1 waits for a timer. */
const waiting = "1 began; 1 awaited 9; committed;";
/** The job's time limit for its helper 2 has expired. */
const expired = `1 began; 1 started 2 helper; 1 awaited 9 2:within; 2 began; 2 awaited 8; committed
  1 failed MK_TIMED_OUT; committed; answered 1 MK_TIMED_OUT;`;
/** The job has started the helper 2, and has ended. */
const started = "1 began; 1 started 2 helper; 2 began; 2 awaited 8; 1 returned; committed;";
/** The first run of a turn in which the job's block sends the effect 5, and rethrows. */
const compensated = (error: string): string => `
  ~1 resumed 9; ~1 threw 3 ${error}; ~>1 entered 4 catch ${error}; ~>1 started 5 effect; ~1 failed ${error}; again;`;
const failsTwice = (call: number, error: string): string =>
  `-~${call} resumed 8; -~${call} threw 3 ${error}; -~${call} failed ${error}; -again; +${call} resumed 8; +${call} threw 3 ${error}; ${call} failed ${error};`;

/** A text that begins with "hold" is of apps that hold. */
const planted: Record<keyof typeof rules, string> = {
  "nothing is committed twice": "1 began; 1 changed 2; +1 changed 2; committed",
  "nothing is sent that was undone": "~1 began; ~1 started 2 effect; gave-up; +performed 2 a",
  "all that was committed is sent": "1 began; 1 started 50 message; committed; -50 began; committed",
  "an effect has one idempotency key": "1 began; 1 started 2 effect; committed; performed 2 a; +performed 2 b",
  "the error of a call reaches somebody": `
    1 began; 1 started 2 helper; 1 awaited 9 2:allSettled; 2 began; 2 awaited 8; committed
    >2 entered 4 catch MK_CANCELLED; >2 awaited 7; committed cancel
    2 failed MK_TIMED_OUT; -lettered MK_TIMED_OUT; 1 failed MK_CANCELLED; committed; answered 1 MK_CANCELLED`,
  "the error of a returned reply reaches somebody": `
    1 began; 1 started 2 send; committed; 2 began; 2 started 50 message; 2 returned 50:; committed
    refused 50 MK_ARGUMENTS_INVALID#50; -lettered MK_ARGUMENTS_INVALID#50; committed`,
  "a cancellation that is not the call's own reaches somebody": `${started} 2 failed MK_CANCELLED; -committed cancel; +committed`,
  "a failure whose answer comes too late reaches somebody": `
    1 began; 1 started 2 effect; 1 awaited 9 2:any; committed; 1 resumed 9; committed
    settled 2 MK_OUTSIDE_FAILED#2; -lettered MK_OUTSIDE_FAILED#2; committed`,
  "an error that undoes a turn reaches somebody": `${waiting}
    ~1 resumed 9; ~1 started 2 helper; ~2 began; ~2 threw 3 TypeError#3; ~2 failed TypeError#3; again
    -1 failed TypeError#3; committed; -answered 1 MK_HANDLER_FAILED#3`,
  "an await of a failed call fails": `${started} 2 failed MK_TIMED_OUT; lettered MK_TIMED_OUT; committed
    1 awaited 9 2:; +1 resumed 9; ->1 entered 4 catch MK_TIMED_OUT; committed`,
  "a Rejection and a call's own cancellation leave no dead letter": `${expired}
    ~2 resumed 8; ~2 threw 3 Rejection#3; ~2 failed Rejection#3; again; 2 failed Rejection#3; +lettered Rejection#3; committed`,
  "an uncaught error undoes its turn": `${expired} ${failsTwice(2, "TypeError#3")} lettered TypeError#3; committed`,
  "after an undo, a failed call runs only its blocks": `${waiting}
    ~>1 entered 4 catch MK_TIMED_OUT; ~>1 jumped 5; ~1 changed 6; ~1 threw 3 Rejection#3; ~1 failed Rejection#3; again
    >1 entered 4 catch MK_TIMED_OUT; >1 jumped 5; +1 changed 6; 1 failed Rejection#3; committed`,
  "after an undo, a failed call does not go on at its await": `${waiting}
    ~1 resumed 9; ~1 threw 3 Rejection#3; ~1 failed Rejection#3; again; -1 failed Rejection#3; committed; +1 resumed 9`,
  "a failed direct call commits nothing": `
    1 began; 1 started 50 direct; -~50 began; +50 began; ~50 failed Rejection#3; >1 entered 4 catch Rejection#3; committed`,
  "what a block sends before its error leaves it is sent": `${waiting} ${compensated("Rejection#3")}
    >1 entered 4 catch Rejection#3; ->1 started 5 effect; 1 failed Rejection#3; committed; -performed 5 a`,
  "an error that is caught undoes nothing": `${waiting}
    +~1 changed 2; +~1 threw 3 Rejection#3; +again; -1 changed 2; -1 threw 3 Rejection#3
    >1 entered 4 catch Rejection#3; committed`,
  "a letter says so if the last run sends less than the blocks of the first": `${waiting}
    ~>1 entered 4 catch MK_TIMED_OUT; ~>1 started 5 effect; ~>1 left 4; ~1 threw 3 Rejection#3; ~1 failed Rejection#3
    again; 1 failed Rejection#3; -lettered MK_COMPENSATION_LOST; committed`,
  "a bug that is to be held sends nothing": `hold ${waiting}
    +1 resumed 9; +1 threw 3 TypeError#3; +>1 entered 4 catch TypeError#3; +>1 started 5 effect; +1 failed TypeError#3
    -~1 resumed 9; -~1 threw 3 TypeError#3; -~1 failed TypeError#3; -gave-up; -lettered TypeError#3 held; committed
    +performed 5 a; +answered 1 MK_HANDLER_FAILED#3`,
  "a call that nobody wants is held only in a block, or for a compensation": `hold ${expired}
    ~2 resumed 8; ~2 threw 3 TypeError#3; ~2 failed TypeError#3; +gave-up; +lettered TypeError#3 held
    -again; -2 failed TypeError#3; -lettered TypeError#3; committed`,
  "a mismatch only delays a compensation": `hold ${started}
    >2 entered 4 catch MK_TIMED_OUT; >2 started 50 message; >2 awaited 7 50:; committed
    refused 50 MK_ARGUMENTS_INVALID#50; committed; +2 failed MK_ARGUMENTS_INVALID#50; +lettered MK_ARGUMENTS_INVALID#50
    -~2 failed MK_ARGUMENTS_INVALID#50; -gave-up; -lettered MK_ARGUMENTS_INVALID#50 held; committed`,
  "a second cancellation by the program spares a clean-up": `${started}
    9 cancelled 2; >2 entered 4 catch MK_CANCELLED#2!1; >2 awaited 7; committed
    +2 failed MK_CANCELLED#2!2; ->2 resumed 7; -2 failed MK_CANCELLED#2!1; committed`,
  "a program can tell its callee's cancellation from its own": `
    1 began; 1 started 50 message; 1 awaited 9 50:; committed; 50 began; 50 awaited 58; committed
    59 cancelled 50; 50 failed MK_CANCELLED#50!1; committed; ->1 entered 4 callee MK_CANCELLED#50!1; +>1 entered 4 catch MK_CANCELLED#50!1`,
  "what an operator has dropped never runs": `hold
    1 began; 1 started 50 message; committed; ~50 began; ~50 threw 53 TypeError#53; ~50 failed TypeError#53; gave-up
    lettered TypeError#53 held; committed; ordered 50 letter; dropped 50; +50 began; committed`,
};

for (const [rule, text] of Object.entries(planted))
  test(`the judge finds a planted violation of "${rule}"`, () => {
    const program = programOf(text.startsWith("hold") ? holding : answering);
    const broken = (isWrong: boolean) =>
      judge(ledgerOf(text.replace(/^hold/, ""), isWrong), program).map((each) => each.rule);
    assert.deepEqual(broken(false), []);
    assert.ok(broken(true).includes(rule), `it has found only: ${broken(true)}`);
  });
