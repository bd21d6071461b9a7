// A preloaded module for threads.long.test.ts. It writes to $SPY_FILE which processes and threads run, and when it runs in a thread
// itself. On SIGUSR2 it ends the threads that $SPY_ENDS names. Those that $SPY_REFUSES names cannot be created.
const { appendFileSync } = require("node:fs");
const { basename } = require("node:path");
const threads = require("node:worker_threads");

const { SPY_FILE, SPY_ENDS = "", SPY_REFUSES = "" } = process.env;
const record = (line) => appendFileSync(SPY_FILE, `${line}\n`);

if (!threads.isMainThread) record(`preloaded in a thread${threads.isInternalThread === true ? " for hooks" : ""}`);
else {
  const order = /"do":"(\w+)"/.exec(Object.values(process.env).join(" "));
  record([basename(process.argv[1]), ...(order === null ? [] : [order[1]])].join(" "));
  const victims = new Set();
  threads.Worker = class extends threads.Worker {
    constructor(program, options) {
      const name = options.name.replace("maceken-", "");
      if (SPY_REFUSES.includes(name)) throw new Error("EAGAIN");
      super(program, options);
      if (SPY_ENDS.includes(name)) victims.add(this);
      // The first message of a disk thread only says that it is ready.
      let left = name === "disk" ? 2 : 1;
      this.on("message", () => {
        left--;
        if (left === 0) record(`${name} thread`);
      });
    }
  };
  require("node:module").syncBuiltinESMExports();
  process.on("SIGUSR2", () => victims.forEach((thread) => void thread.terminate()));
}
