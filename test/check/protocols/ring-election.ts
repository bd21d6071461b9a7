/** Chang and Roberts (1979): the least number that goes round a ring elects its node. Any subset of the nodes may begin. */
import { always, leadsTo, world, type WorldView } from "#maceken/check/check.js";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";

class Member extends Service {
  static readonly messages: Messages<Member> = { hear: true };
  state: "candidate" | "lost" | "won" = "lost";
  readonly isInitiator: boolean = this.turn.choose([false, true]);
  readonly id: number;
  readonly next: Ref<Member>;
  readonly passesAll: boolean;

  constructor(id: number, next: string, passesAll: boolean) {
    super();
    this.id = id;
    this.next = ref<Member>(`${next}/member`) as Ref<Member>;
    this.passesAll = passesAll;
    if (this.isInitiator) this.state = "candidate";
  }
  born(): void {
    this.turn.schedule(this.start, 0);
  }
  private start(): void {
    if (this.isInitiator) this.next.hear(this.id);
  }
  hear(id: number): void {
    if (this.state === "lost") this.next.hear(id);
    else if (id === this.id) this.state = "won";
    else if (id < this.id || this.passesAll) {
      // The mistake: a candidate passes on what is not better than its own number, and gives up.
      this.state = "lost";
      this.next.hear(id);
    }
  }
}

const members = (view: WorldView): readonly Member[] => view.services<Member>("member");
const isWon = (view: WorldView): boolean => members(view).some(({ state }) => state === "won");

export function ringElection({ passesAll = false } = {}) {
  const ids = [2, 3, 1];
  return world({
    nodes: Object.fromEntries(
      ids.map((id, at) => [
        `n${at}`,
        app({ version: 1 }).service("member", () => new Member(id, `n${(at + 1) % ids.length}`, passesAll)),
      ]),
    ),
    properties: [
      always("the least initiator wins", (view) => {
        const least = Math.min(...members(view).map(({ id, isInitiator }) => (isInitiator ? id : Infinity)));
        return members(view).every(({ state, id }) => state !== "won" || id === least);
      }),
      leadsTo(
        "a candidate leads to a leader",
        (view) => members(view).some(({ state }) => state === "candidate"),
        isWon,
      ),
    ],
  });
}
