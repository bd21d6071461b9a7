// Imitates the one rule of Windows that the lock of a data directory needs and Wine 10 lacks. libuv creates a named pipe with
// FILE_FLAG_FIRST_PIPE_INSTANCE, and reports EADDRINUSE if the name exists (`uv_pipe_bind2` in its src/win/pipe.c). Wine lets a
// second server have the name. Unlike the rule, this check is not atomic, so it says nothing about starts at the same instant.
const { closeSync, openSync } = require("node:fs");
const { Server } = require("node:net");

function hasServer(pipe) {
  try {
    closeSync(openSync(pipe, "r"));
    return true;
  } catch (error) {
    return error.code !== "ENOENT";
  }
}

const listen = Server.prototype.listen;
Server.prototype.listen = function (...args) {
  const path = args[0]?.path ?? "";
  if (!path.startsWith("\\\\.\\pipe\\") || !hasServer(path)) return listen.apply(this, args);
  const error = new Error(`listen EADDRINUSE: address already in use ${path}`);
  error.code = "EADDRINUSE";
  setImmediate(() => this.emit("error", error));
  return this;
};
