/**
 * A node for deaths.ts, in a process of its own that kills itself at a step of a hand-over: before it says something to the other process, or when it has
 * released or taken the lock of the directory, or the log in a database. Or it suspends itself there. Arguments: the directory or the URL, a port, the
 * app's version, perhaps the step, and "server" for a node in the program's own server. A message names a later step.
 */
import { createServer } from "node:http";
import { OwnedLog } from "#maceken/database/owned-log.js";
import { startNode } from "#maceken/index.js";
import { SendingChannel } from "#maceken/node/handover/handle-channel.js";
import { LineChannel } from "#maceken/node/handover/line-channel.js";
import { RenewableLock } from "#maceken/node/process/renewable-lock.js";
import { appOf, Recorder } from "../lib/services.ts";

const [, , where = "", port = "", version = "", firstStep = "", hosting = ""] = process.argv;
let last = firstStep;
process.on("message", (step: string) => (last = step));

const { send } = LineChannel.prototype;
const { sendHandle } = SendingChannel.prototype;
const { take, release } = RenewableLock.prototype;
function reach(step: string): void {
  if (step === last) process.kill(process.pid, "SIGKILL");
  if (`${step} (suspended)` === last) process.kill(process.pid, "SIGSTOP");
}
LineChannel.prototype.send = function (message: { say?: string }) {
  reach(`says ${message.say}`);
  send.call(this, message);
};
SendingChannel.prototype.sendHandle = function (message: { say?: string }, handle) {
  reach(`says ${message.say}`);
  return sendHandle.call(this, message, handle);
};
RenewableLock.prototype.take = async function (...how) {
  await take.apply(this, how);
  reach("has locked");
};
RenewableLock.prototype.release = async function () {
  await release.call(this);
  reach("has unlocked");
};

const { own, letGo } = OwnedLog.prototype;
OwnedLog.prototype.own = async function (...how) {
  await own.apply(this, how);
  reach("has locked");
};
OwnedLog.prototype.letGo = async function () {
  await letGo.call(this);
  reach("has unlocked");
};

const list = appOf({ list: Recorder }, Number(version));
const storage = where.startsWith("postgres:") ? { log: where } : { data: where };
const server = hosting === "server" ? createServer() : undefined;
const node = await startNode({
  app: list,
  name: server === undefined ? "list" : "hosted-list",
  ...storage,
  server,
  http: `127.0.0.1:${port}`,
  takeOver: true,
  onNote() {},
});
reach("has started");
server?.on("request", node.middleware);
process.send!("ready");
// Like a program without a parent, this one is kept alive only by its node.
process.channel!.unref();
