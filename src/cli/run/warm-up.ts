/**
 * Lets a spare process, or one that writes the code cache, go through a start, a recovery and a request once, with an empty node in a temporary directory. The engine
 * compiles a function when it is first called, and that is most of the time of a real start. Runs no code of the program.
 */
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startOnce } from "../../node/start-once.ts";
import { app } from "../../service/app.ts";

const request = [
  "POST /none/none HTTP/1.1",
  "host: localhost",
  "content-type: application/json",
  "idempotency-key: none",
  "content-length: 2",
  "connection: close",
  "",
  "[]",
].join("\r\n");

/** Never fails, because without a warm-up the start only takes longer. */
export async function warmUp(): Promise<void> {
  try {
    using cleanup = new DisposableStack();
    const { path: data, remove } = cleanup.use(mkdtempDisposableSync(join(tmpdir(), "maceken-spare-")));
    // A spare may be told to end at any moment.
    process.once("exit", remove);
    cleanup.defer(() => process.off("exit", remove));
    const options = { app: app({ version: 1 }), name: "spare", data, http: "127.0.0.1:0", maxTurnMs: 0 };
    for (let start = 0; start < 2; start++) {
      await using node = await startOnce({ ...options, onNote() {}, onFatal() {} });
      const socket = connect(node.address.http!).resume();
      socket.write(request);
      await once(socket, "close");
    }
  } catch {
    // There may be no temporary directory, or no loopback interface.
  }
}
