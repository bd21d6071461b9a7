/** One decision by Paxos (Lamport 1998), as in `Paxos` of the public TLA+ examples, with mistakes that people make when they write it. */
import { always, sometimes, world, type WorldView } from "#maceken/check/check.js";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";

export interface Mistakes {
  readonly quorum?: number;
  /** An acceptor votes although it has promised a later ballot not to. */
  readonly forgetsPromise?: boolean;
  /** A proposer proposes its own value, whatever was voted for. */
  readonly ignoresVotes?: boolean;
}

class Acceptor extends Service {
  static readonly messages: Messages<Acceptor> = { prepare: true, vote: true };
  promised = 0;
  ballot = 0;
  value = "";
  /** All its votes, for the property alone. */
  readonly voted: string[] = [];
  readonly mistakes: Mistakes;
  constructor(mistakes: Mistakes) {
    super();
    this.mistakes = mistakes;
  }
  prepare(ballot: number, from: Ref<Proposer>): void {
    if (ballot <= this.promised) return;
    this.promised = ballot;
    from.promise(this.ballot, this.value);
  }
  vote(ballot: number, value: string): void {
    if (ballot < this.promised && this.mistakes.forgetsPromise !== true) return;
    this.promised = this.ballot = ballot;
    this.value = value;
    this.voted.push(`${ballot}: ${value}`);
  }
}

class Proposer extends Service {
  static readonly messages: Messages<Proposer> = { promise: true };
  promises = 0;
  latest = 0;
  value: string;
  readonly ballot: number;
  readonly acceptors: readonly Ref<Acceptor>[];
  readonly mistakes: Mistakes;
  constructor(ballot: number, acceptors: readonly Ref<Acceptor>[], mistakes: Mistakes) {
    super();
    this.ballot = ballot;
    this.value = `value ${ballot}`;
    this.acceptors = acceptors;
    this.mistakes = mistakes;
  }
  born(): void {
    for (const acceptor of this.acceptors) acceptor.prepare(this.ballot, ref<Proposer>(this) as Ref<Proposer>);
  }
  promise(ballot: number, value: string): void {
    const quorum = this.mistakes.quorum ?? 2;
    if (this.promises === quorum) return;
    if (ballot > this.latest && this.mistakes.ignoresVotes !== true) [this.latest, this.value] = [ballot, value];
    if (++this.promises === quorum) for (const acceptor of this.acceptors) acceptor.vote(this.ballot, this.value);
  }
}

/** The values that two of the three acceptors have voted for in the same ballot. */
function chosen(view: WorldView): ReadonlySet<string> {
  const votes = view.services<Acceptor>("acceptor").flatMap(({ voted }) => voted);
  return new Set(votes.filter((vote, at) => votes.indexOf(vote) !== at).map((vote) => vote.split(": ")[1]!));
}

export function paxos(mistakes: Mistakes = {}) {
  const names = ["a", "b", "c"];
  const acceptors = names.map((name) => ref<Acceptor>(`${name}/acceptor`) as Ref<Acceptor>);
  return world({
    nodes: {
      ...Object.fromEntries(
        names.map((name) => [name, app({ version: 1 }).service("acceptor", () => new Acceptor({ ...mistakes }))]),
      ),
      one: app({ version: 1 }).service("proposer", () => new Proposer(1, [...acceptors], { ...mistakes })),
      two: app({ version: 1 }).service("proposer", () => new Proposer(2, [...acceptors], { ...mistakes })),
    },
    properties: [
      always("at most one value is chosen", (view) => chosen(view).size < 2),
      sometimes("a value is chosen", (view) => chosen(view).size > 0),
    ],
  });
}
