// Imitates macOS on Linux. Load it with --require.
// - A listening socket queues 128 connections (kern.ipc.somaxconn). Here it is fewer, so that tests are quick.
// - A full queue gives ECONNREFUSED, where Linux gives EAGAIN (`unp_connect` in XNU's bsd/kern/uipc_usrreq.c).
// - With IMITATE_FLOCK, `open` with O_EXLOCK | O_NONBLOCK takes a `flock` or fails with EAGAIN (open(2) of macOS).
//   Without it the flag does nothing, as in versions of MaceKen before 0.4.0.
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const net = require("node:net");

Object.defineProperty(process, "platform", { value: "darwin" });

const { listen } = net.Server.prototype;
net.Server.prototype.listen = function (first, ...rest) {
  return listen.call(this, first?.path === undefined ? first : { ...first, backlog: 4 }, ...rest);
};

const { destroy } = net.Socket.prototype;
net.Socket.prototype.destroy = function (error, ...rest) {
  if (error?.code === "EAGAIN" && error.syscall === "connect") error.code = "ECONNREFUSED";
  return destroy.call(this, error, ...rest);
};

const exclusiveLock = 0x20;
const { openSync } = fs;
fs.openSync = (path, flags, ...rest) => {
  const fd = openSync(path, flags, ...rest);
  if (!process.env.IMITATE_FLOCK || typeof flags !== "number" || (flags & exclusiveLock) === 0) return fd;
  // The lock belongs to the open file, so it outlasts the command that takes it.
  if (spawnSync("flock", ["--nonblock", "3"], { stdio: ["ignore", "ignore", "inherit", fd] }).status === 0) return fd;
  fs.closeSync(fd);
  throw Object.assign(new Error(`EAGAIN: resource temporarily unavailable, open '${path}'`), { code: "EAGAIN" });
};
require("node:module").syncBuiltinESMExports();
