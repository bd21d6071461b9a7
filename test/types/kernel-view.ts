/**
 * Goal: other rooms can only read a kernel. Method: `npm run types` compiles this file, which never runs. A type finds
 * every field that can be assigned, also one that is added later, and a planted one shows that it does.
 */
import type { Kernel } from "#maceken/kernel/kernel.js";
import type { ChannelView, KernelView, OutboxView } from "#maceken/kernel/kernel-view.js";

type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** The names of the fields of `T` that are not readonly. Methods do not count. */
type Writable<T> = {
  [K in keyof T]-?: NonNullable<T[K]> extends CallableFunction
    ? never
    : IsSame<Pick<T, K>, Readonly<Pick<T, K>>> extends true
      ? never
      : K;
}[keyof T];

/** An array has to be a readonly one. */
type WritableIn<Value> = Value extends readonly unknown[]
  ? Extract<keyof Value, "push">
  : Value extends object
    ? Writable<Value>
    : never;

/** The same for `T` and for the objects in its fields. */
type WritableWithin<T> = Writable<T> | { [K in keyof T]-?: WritableIn<T[K]> }[keyof T];

declare function assertNone<_Names extends never>(): void;

export function check(kernel: Kernel): void {
  assertNone<Writable<Kernel>>();
  assertNone<WritableWithin<KernelView>>();
  assertNone<WritableWithin<KernelView["heap"]>>();
  assertNone<WritableWithin<ChannelView>>();
  assertNone<WritableWithin<OutboxView>>();
  // @ts-expect-error The planted field is found.
  assertNone<WritableWithin<KernelView & { readonly planted: { count: number } }>>();

  // @ts-expect-error Only the kernel moves a watermark (K7).
  kernel.view.durable = 1;
  // @ts-expect-error The kernel has a command for this.
  kernel.view.heap.shapes.hasFormerNames = false;
  // @ts-expect-error Only a turn changes the state.
  kernel.view.state.version = 2;
  // @ts-expect-error The view has no commands of the kernel's parts.
  kernel.view.channels.get("peer")?.outbox.acknowledge(1);
}
