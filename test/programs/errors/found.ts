/** Short programs that have shown faults, by what must hold for them. */
import type { Event, Helper, Message, Program, Script, Step, Team, Wait } from "./program.ts";

export const answering: Team = {};
export const holding: Team = { holds: true };

export const waitFor = (of: Wait): Step => ({ op: "await", of });
export const sleep = (ms: number): Step => waitFor({ op: "sleep", ms });
export const helper = (...body: Script): Helper => ({ op: "helper", body });
export const message = (...body: Script): Message => ({ op: "message", body });
export const job = (...body: Script): Event => ({ op: "job", body });
export const refused: Message = { ...message(), isRefused: true };
export const rejection: Step = { op: "throw", error: "rejection" };
export const bug: Step = { op: "throw", error: "bug" };
export const rethrow: Step = { op: "rethrow" };
export const refund: Step = { op: "ifReceipt", body: [{ op: "void", of: { op: "effect" } }] };

export function programOf(team: Team, ...history: Event[]): Program {
  return { seed: 1, shop: team, billing: team, history };
}

const leg = (undo: Message): Helper => helper({ op: "try", body: [sleep(5_000)], catch: [waitFor(undo), rethrow] });

export const found: Readonly<Record<string, Program>> = {
  "a refund that a catch block sends is made": programOf(
    answering,
    job({ op: "try", body: [waitFor({ op: "effect" }), rejection], catch: [refund, rethrow] }),
  ),
  "`continue` in a catch block does not defeat the undo": programOf(
    answering,
    job(
      { op: "loop", body: [{ op: "try", body: [waitFor(message(rejection))], catch: [{ op: "continue" }] }] },
      { op: "change" },
      rejection,
    ),
  ),
  "a bug after a time limit undoes its turn": programOf(
    answering,
    job(waitFor({ op: "within", ms: 50, of: [helper(sleep(100), { op: "change" }, bug)] })),
  ),
  "a cancelled join hides no failed refund": programOf(
    holding,
    job(waitFor({ op: "all", of: [leg(message()), leg(refused)] })),
    { op: "cancel", which: 0 },
  ),
  "a returned reply that is refused is kept": programOf(
    holding,
    job({ op: "void", of: { op: "send", body: [], isSync: true, returns: refused } }),
  ),
  "a call whose callee is cancelled leaves a dead letter": programOf(
    holding,
    job({ op: "void", of: helper(waitFor(message(sleep(5_000)))) }),
    { op: "cancel", which: 0 },
  ),
  "a dropped message does not run when its caller is retried": programOf(
    holding,
    job(waitFor({ ...message(bug), isSync: true })),
    { op: "wait", ms: 2_000 },
    { op: "dropLetter", which: 0 },
  ),
  "a callee's bug leaves a dead letter if its answer comes after the time limit": programOf(
    answering,
    job(waitFor({ op: "within", ms: 50, of: [message(sleep(100), bug)] })),
  ),
  "an effect that has lost its join leaves a dead letter if it fails": programOf(
    answering,
    job(
      waitFor({
        op: "any",
        of: [
          { op: "sleep", ms: 10 },
          { op: "effect", fault: "fails" },
        ],
      }),
    ),
  ),
  "the bug of an operand that has survived a cancellation does not vanish": programOf(
    answering,
    job(
      waitFor({
        op: "any",
        of: [leg(message(rejection)), helper({ op: "try", body: [sleep(5_000)], catch: [] }, bug)],
      }),
    ),
    { op: "cancel", which: 0 },
  ),
  "a clean-up is held although its cancelled caller throws a Rejection": programOf(
    holding,
    job({ op: "try", body: [waitFor({ op: "allSettled", of: [leg(refused)] })], catch: [rejection] }),
    { op: "cancel", which: 0 },
  ),
  "a callee whose effect is dropped leaves a dead letter if its answer comes too late": programOf(
    answering,
    job(waitFor({ op: "race", of: [helper(), message(waitFor({ op: "effect", ms: 2_500 }))] })),
    { op: "dropEffect", which: 0 },
  ),
  "a bug behind `Promise.any` ends its call": programOf(
    answering,
    job(waitFor({ op: "any", of: [helper(sleep(10)), { op: "effect", fault: "fails" }] }), bug),
  ),
  "the bug of a block that runs only in the second run does not vanish": programOf(
    answering,
    job(
      {
        op: "try",
        body: [
          waitFor({
            op: "all",
            of: [
              helper({ op: "try", body: [waitFor(refused)], catch: [waitFor(message(rejection))] }),
              helper({ op: "try", body: [sleep(5_000)], catch: [bug] }),
            ],
          }),
        ],
        catch: [],
      },
      rejection,
    ),
  ),
  "an effect that fails while its cancelled join cleans up does not vanish": programOf(
    answering,
    job(waitFor({ op: "allSettled", of: [{ op: "effect", fault: "fails", ms: 2_500 }, leg(message(sleep(5_000)))] })),
    { op: "cancel", which: 0 },
  ),
  "the bug of a method that has survived a cancellation and its time limit does not vanish": programOf(
    answering,
    job(
      waitFor({
        op: "within",
        ms: 2_500,
        of: [helper({ op: "try", body: [sleep(5_000)], catch: [] }, sleep(5_000), bug)],
      }),
    ),
    { op: "cancel", which: 0 },
  ),
  "a method that has ended without its blocks is not revived by a cancellation": programOf(
    answering,
    job(
      { op: "keep", of: helper({ op: "try", body: [sleep(10), bug], finally: [{ op: "void", of: helper(bug) }] }) },
      waitFor({ op: "kept" }),
    ),
    { op: "wait", ms: 2_000 },
    { op: "stop", which: 0 },
  ),
  "an error that the first run has caught leaves no letter in the second": programOf(
    holding,
    job({
      op: "try",
      body: [
        waitFor({
          op: "race",
          of: [
            helper(sleep(5_000)),
            helper({ op: "try", body: [waitFor({ op: "effect", fault: "rejects" })], catch: [waitFor(refused)] }),
          ],
        }),
      ],
      catch: [rejection],
    }),
  ),
  "a bug that has undone the turn is kept although the catch block waits with another error": programOf(
    answering,
    job({
      op: "try",
      body: [sleep(10), { op: "ifReceipt", body: [{ op: "void", of: helper(bug) }] }, rejection],
      catch: [sleep(100)],
    }),
  ),
  "two cancelled joins hide no failed refund": programOf(
    answering,
    job(waitFor({ op: "allSettled", of: [{ op: "all", of: [leg(refused), leg(message(sleep(100)))] }] })),
    { op: "cancel", which: 0 },
  ),
  "an operator's cancellation of a job outlasts a bug in the clean-up of an operand": programOf(
    answering,
    job({
      op: "keep",
      of: helper({
        op: "try",
        body: [waitFor({ op: "allSettled", of: [helper({ op: "try", body: [sleep(100)], catch: [bug] })] })],
        catch: [bug],
      }),
    }),
    { op: "cancel", which: 0 },
  ),
  "`allSettled` takes a bug although the join around it is cancelled": programOf(
    answering,
    job(
      waitFor({
        op: "all",
        of: [
          { op: "allSettled", of: [helper({ op: "try", body: [sleep(1_000)], catch: [] }, bug)] },
          helper(sleep(100)),
        ],
      }),
    ),
    { op: "cancel", which: 0 },
  ),
  "a refund is sent although its error then passes a `using`": programOf(
    answering,
    job({ op: "using", body: [{ op: "try", body: [sleep(100), bug], catch: [refund, rethrow] }], finally: [] }),
  ),
  "a bug that `allSettled` has taken needs no letter if another bug undoes that turn": programOf(
    answering,
    job({
      op: "keep",
      of: helper(
        waitFor({
          op: "any",
          of: [
            helper(sleep(1_000)),
            {
              op: "allSettled",
              of: [helper({ op: "try", body: [waitFor(helper(sleep(5_000)))], catch: [waitFor({ op: "kept" }), bug] })],
            },
          ],
        }),
        bug,
      ),
    }),
    { op: "stop", which: 0 },
  ),
  "the error of `any` also ends a method that still waits two levels below it": programOf(
    answering,
    job(
      waitFor({
        op: "any",
        of: [
          helper(
            waitFor({ op: "all", of: [helper(sleep(100)), helper(waitFor({ ...message(), isSync: true }), bug)] }),
          ),
        ],
      }),
    ),
  ),
  "an operator's cancellation between the tries of a turn aborts the effect that has failed": programOf(
    holding,
    job({ op: "void", of: { ...message(), returns: { op: "effect", fault: "fails" } } }),
    { op: "wait", ms: 700 },
    { op: "cancel", which: 3 },
  ),
};
