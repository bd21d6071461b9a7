/**
 * Wraps the functions of Node that write into the bytes they are given, or that transfer them. Loading node:crypto costs
 * several milliseconds, so a function is only wrapped when a compiled module that mentions its name begins to run
 * (compile/module/barrier.ts). Writes that Node makes later, such as those of `fs.read`, belong to no turn, and
 * are left to the audit. K1.
 */
import { isStored } from "../objects/mark.ts";
import { beforeIrreversible, touch, touchBytes } from "./barrier.ts";
import { precedeMethod } from "./native-disguise.ts";
import { applyVirtualOrders } from "./virtual-order.ts";

/** The globals of Node that are used here. Other runtimes may not have them. */
interface Host {
  readonly Buffer?: {
    readonly prototype: object;
    isBuffer(value: unknown): value is Uint8Array;
    allocUnsafe(size: number): Uint8Array;
  };
  readonly MessagePort?: { readonly prototype: object };
  readonly crypto?: object;
  readonly process?: { getBuiltinModule?(name: string): object | undefined };
}

interface HostFunction {
  readonly owner: () => object | undefined;
  /** Runs before the function, and may replace its arguments. */
  readonly before: (self: unknown, list: unknown[]) => void;
  /** Whether ES modules can import the function by its name. */
  readonly isExported?: true;
}

const host = globalThis as Host;

function builtInModule(name: string): object | undefined {
  return host.process?.getBuiltinModule?.(name);
}

const hostFunctions: Readonly<Record<string, HostFunction>> = {
  copy: { owner: () => host.Buffer?.prototype, before: beforeCopy },
  getRandomValues: {
    owner: () => host.crypto && (Object.getPrototypeOf(host.crypto) as object),
    before: (_, [target]) => beforeFill(target),
  },
  randomFillSync: {
    owner: () => builtInModule("node:crypto"),
    before: (_, [target]) => beforeFill(target),
    isExported: true,
  },
  readSync: { owner: () => builtInModule("node:fs"), before: (_, [, target]) => beforeFill(target), isExported: true },
  readvSync: { owner: () => builtInModule("node:fs"), before: beforeReadv, isExported: true },
  structuredClone: { owner: () => host, before: beforeClone },
  postMessage: { owner: () => host.MessagePort?.prototype, before: beforeClone },
  writeValue: {
    owner: () =>
      (builtInModule("node:v8") as { Serializer?: { prototype: object } } | undefined)?.Serializer?.prototype,
    before: applyVirtualOrders,
  },
};

const wrappers = new WeakSet<object>();

/** Wraps the function with this name, unless it is already wrapped or this runtime does not have it. */
export function wrapHostFunction(name: string): void {
  const { owner: findOwner, before, isExported } = hostFunctions[name]!;
  const owner = findOwner();
  if (owner === undefined) return;
  const current: unknown = Reflect.get(owner, name);
  if (typeof current !== "function" || wrappers.has(current)) return;
  precedeMethod(owner, name, before);
  wrappers.add(Reflect.get(owner, name) as object);
  if (isExported) (builtInModule("node:module") as { syncBuiltinESMExports?(): void }).syncBuiltinESMExports?.();
}

/** Wraps the functions that read the engine's tables of Maps and Sets directly (virtual-order.ts). */
export function wrapSerializers(): void {
  for (const name of ["structuredClone", "postMessage", "writeValue"]) wrapHostFunction(name);
}

function beforeClone(_: unknown, list: unknown[]): void {
  applyVirtualOrders();
  copyInsteadOfTransfer(list);
}

function beforeCopy(source: unknown, [target, targetStart = 0]: readonly unknown[]): void {
  if (!ArrayBuffer.isView(source) || !ArrayBuffer.isView(target) || typeof targetStart !== "number")
    return beforeFill(target);
  if (!isPooled(target)) touchBytes(target, targetStart, targetStart + source.byteLength);
}

function beforeReadv(_: unknown, [, targets]: readonly unknown[]): void {
  if (Array.isArray(targets)) for (const target of targets) beforeFill(target);
}

function beforeFill(target: unknown): void {
  if (!isPooled(target)) touch(target);
}

/**
 * Node cuts small Buffers out of a pool. A program that stores a view of one stores the whole pool, which Node goes on
 * using for its own work. Node's writes to the pool must be neither refused nor undone.
 */
function isPooled(target: unknown): boolean {
  const { Buffer } = host;
  if (Buffer?.isBuffer(target) !== true || !isStored(target.buffer)) return false;
  const poolBytes = Buffer.allocUnsafe(1).buffer.byteLength;
  return target.buffer.byteLength === poolBytes && target.byteLength < poolBytes;
}

/**
 * Undo cannot attach a buffer again, so persistent buffers are taken out of the transfer list, and the receiver gets
 * copies. The second argument is that list, or options with the list in `transfer`.
 */
function copyInsteadOfTransfer(list: unknown[]): void {
  const options = list[1];
  if (isIterable(options)) list[1] = withoutPersistentBuffers(options);
  else {
    const transfer = (options as { transfer?: unknown } | null | undefined)?.transfer;
    if (isIterable(transfer)) list[1] = { transfer: withoutPersistentBuffers(transfer) };
  }
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.iterator in value;
}

function withoutPersistentBuffers(transfer: Iterable<unknown>): unknown[] {
  const transferred = [...transfer].filter((item) => !(item instanceof ArrayBuffer && isStored(item)));
  transferred.forEach(beforeIrreversible);
  return transferred;
}
