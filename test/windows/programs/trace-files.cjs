// Appends a line to the file $FILE_TRACE for each file operation that is refused, and for each sync of a directory. It changes no result.
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { resolve } = require("node:path");
const threads = require("node:worker_threads");

const trace = fs.openSync(process.env.FILE_TRACE, "a");
const paths = new Map();

function note(event, path) {
  fs.writeSync(trace, `${event} ${resolve(String(path))}\n`);
}

function noteSync(fd, error) {
  if (fs.fstatSync(fd).isDirectory()) note(error ? "unsynced" : "synced", paths.get(fd));
}

for (const name of ["openSync", "readFileSync", "writeFileSync", "renameSync", "unlinkSync", "rmSync"]) {
  const operation = fs[name];
  fs[name] = (...args) => {
    try {
      const result = operation(...args);
      if (name === "openSync") paths.set(result, args[0]);
      return result;
    } catch (error) {
      const isRefused = ["EBUSY", "EPERM", "EACCES"].includes(error.code);
      if (isRefused) for (const path of args.slice(0, name === "renameSync" ? 2 : 1)) note("refused", path);
      throw error;
    }
  };
}

const { fsync, fsyncSync } = fs;
fs.fsync = (fd, callback) =>
  fsync(fd, (error) => {
    noteSync(fd, error);
    callback(error);
  });
fs.fsyncSync = (fd) => {
  try {
    fsyncSync(fd);
  } catch (error) {
    noteSync(fd, error);
    throw error;
  }
  noteSync(fd, null);
};

// MaceKen's threads run no preloaded modules, so the archive's thread gets this one explicitly.
threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    const isArchive = options?.name === "maceken-archive";
    super(program, isArchive ? { ...options, execArgv: [...options.execArgv, `--require=${__filename}`] } : options);
  }
};
syncBuiltinESMExports();
