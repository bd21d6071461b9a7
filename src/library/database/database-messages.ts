/**
 * Sends the messages that programs have written to a table of their database, each exactly once and in order. The
 * service remembers no position, because commits become visible out of order: a row is in the table until its message
 * was sent. One effect returns rows. The turn that handles this outcome sends their messages, and the next effect
 * deletes the rows before it polls for others. After a crash anywhere, an effect whose outcome was not handled runs
 * again, and finds the same rows. `maceken/postgres` has the effect.
 */
import { MaceKenError, ref, Service, type EffectContext, type Messages, type Outcome } from "maceken";

/** A message as a row has it. */
export interface StoredMessage {
  readonly id: string;
  /** A service of this node, or `node/service`. */
  readonly service: string;
  readonly method: string;
  readonly args: readonly unknown[];
  /** Why the message cannot be sent. */
  readonly problem?: string;
}

export type DatabaseEffects = {
  /** Deletes the rows of the messages that were `sent`, waits until there are others for `node`, and returns the first. */
  readonly readMessages: (
    args: [node: string, sent: readonly string[]],
    context: EffectContext,
  ) => Promise<readonly StoredMessage[]>;
};

type Send = (...args: readonly unknown[]) => unknown;

/**
 * Calls services of this node for rows of the table `maceken_messages`, each exactly once. `postgresMessages` supplies its effect.
 * @example
 * export default app({ version: 1 })
 *   .service("orders", () => new Orders())
 *   .service("database", () => new DatabaseMessages())
 *   .outside(postgresMessages(pool));
 */
export class DatabaseMessages extends Service<DatabaseEffects> {
  /** The messages of this service. */
  static readonly messages: Messages<DatabaseMessages> = {};

  /** Called when the node is created. */
  born() {
    this.read([]);
  }

  private read(sent: readonly string[]) {
    this.turn.when(this.turn.outside("readMessages", this.turn.self.node, sent), this.deliver, sent);
  }

  private deliver(outcome: Outcome<readonly StoredMessage[]>, sent: readonly string[]) {
    // This happens only in tests and simulations. The real effect returns only with rows, and waits for a database that
    // is down.
    if (!outcome.ok || !(outcome.value?.length > 0)) {
      this.turn.schedule(this.read, "1 min", sent);
      return;
    }
    for (const message of outcome.value) this.send(message);
    // Backpressure: the next read is a message queued behind these, so no more rows are read than are handled.
    this.turn.send(
      this.read,
      outcome.value.map(({ id }) => id),
    );
  }

  private send({ problem, ...message }: StoredMessage) {
    try {
      if (problem !== undefined) throw new Error(problem);
      const [, node = this.turn.self.node, service] = /^(?:([^/]*)\/)?(.*)$/s.exec(message.service)!;
      const send = ref<Record<string, Send>>(node, service!)[message.method];
      if (send === undefined) throw new Error(`there is no method ${message.method}`);
      send(...message.args);
    } catch (error) {
      // The node tries this turn again until there is room.
      if (error instanceof MaceKenError && error.code === "MK_OUTBOX_FULL") throw error;
      // Fail in a separate turn, so that only this message becomes a dead letter.
      this.turn.schedule(this.refuse, 0, message, String((error as Error).message));
    }
  }

  private refuse({ id, service, method }: StoredMessage, problem: string) {
    throw new Error(`row ${id} of maceken_messages, ${service}.${method}: ${problem}`);
  }
}
