/** Dijkstra's dining philosophers: each needs both forks beside it. If all take the left one first, they wait for ever. */
import { call, world } from "#maceken/check/check.js";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";

class Fork extends Service {
  static readonly messages: Messages<Fork> = {
    take: { guard: (fork) => !fork.isTaken, otherwise: "defer" },
    putBack: true,
  };
  isTaken = false;
  take(): void {
    this.isTaken = true;
  }
  putBack(): void {
    this.isTaken = false;
  }
}

class Philosopher extends Service {
  static readonly messages: Messages<Philosopher> = { dine: true };
  meals = 0;
  async dine(first: Ref<Fork>, second: Ref<Fork>): Promise<void> {
    await first.take();
    await second.take();
    this.meals++;
    first.putBack();
    second.putBack();
  }
}

/** `isOneLeftHanded`: the last philosopher begins with the other fork. */
export function philosophers(count: number, { isOneLeftHanded }: { readonly isOneLeftHanded: boolean }) {
  const seats = [...Array(count).keys()];
  const fork = (at: number): Ref<Fork> => ref<Fork>(`n${at % count}/fork`) as Ref<Fork>;
  const place = app({ version: 1 })
    .service("fork", () => new Fork())
    .service("philosopher", () => new Philosopher());
  return world({
    nodes: Object.fromEntries(seats.map((at) => [`n${at}`, place])),
    clients: Object.fromEntries(
      seats.map((at) => {
        const forks = [fork(at), fork(at + 1)] as const;
        const [first, second] = isOneLeftHanded && at === count - 1 ? forks.toReversed() : forks;
        return [`guest${at}`, [call<Philosopher>(`n${at}/philosopher`).dine(first!, second!)]];
      }),
    ),
  });
}
