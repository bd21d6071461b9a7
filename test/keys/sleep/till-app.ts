/** An app whose keys never sleep, so only its idempotency keys move into sorted files. */
import { app, type Messages, Service } from "#maceken/index.js";

class Till extends Service {
  static readonly messages: Messages<Till> = { add: true, leave: true };
  runs = 0;
  add(note: string) {
    return `${++this.runs} ${note}`;
  }
  leave() {
    this.turn.erase();
  }
}

export default app({ version: 1 })
  .keyed("tills/:key", Till as new (key: string) => Till, { wasUnnamed: true })
  .http({ exactPaths: false });
