/** The counter of wrong passwords. It is no record of Better Auth, because no transaction may undo a guess. */
import { type Messages, Service } from "maceken";

const maxGuesses = 10;

/**
 * Allows ten wrong passwords in 15 minutes for a mail address, whether or not it has an account. Declare it as a kind,
 * and give its client to `tenantLogin`.
 * @example
 * const product = app({ version: 1 })
 *   .keyed("guesses/:account", LoginGuesses);
 */
export class LoginGuesses extends Service {
  /** No request over HTTP reaches these messages. */
  static readonly messages: Messages<LoginGuesses> = {
    take: { creates: true, from: "program" },
    refund: { creates: true, from: "program" },
    clear: { creates: true, from: "program" },
  };
  private count = 0;

  constructor(_account: string) {
    super();
  }

  /** Returns whether a guess was left. It runs before the password is checked, so that parallel guesses count too. */
  take(): boolean {
    if (this.count >= maxGuesses) return false;
    if (this.count === 0) this.turn.schedule(this.clear, "15 min");
    this.count++;
    return true;
  }

  /** Gives back the guess of a right password. */
  refund(): void {
    this.count--;
    if (this.count <= 0) this.clear();
  }

  /** Lifts the lock. */
  clear(): void {
    this.turn.erase();
  }
}
