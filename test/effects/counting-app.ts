/** Keys whose loops count for ever, while their effects fail at random. Each notes any value that is missing, doubled or out of order. */
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, type EffectContext, type Messages, Service } from "maceken";

const effects = {
  count: effect(
    async function* ({ last = 0 }: EffectContext<number>, pauseMs: number) {
      for (let value = last + 1; ; value++) {
        if (pauseMs > 0) await delay(pauseMs);
        if (Math.random() < 0.002) throw new Error("lost");
        yield value;
      }
    },
    { concurrency: 100, tries: Infinity, retryDelayMs: 1, maxRetryDelayMs: 5 },
  ),
};

export interface Counted {
  readonly count: number;
  readonly wrong: number;
}

class Loop extends Service<typeof effects> {
  static readonly messages: Messages<Loop> = { start: true, counted: { readOnly: true } };
  count = 0;
  wrong = 0;

  start(pauseMs: number, isBusy: boolean): void {
    void this.take(pauseMs, isBusy);
  }

  counted(): Counted {
    return { count: this.count, wrong: this.wrong };
  }

  /** A busy loop waits in its body now and then, so that kills also find values that it has not taken yet. */
  private async take(pauseMs: number, isBusy: boolean): Promise<void> {
    for await (const value of this.turn.outside("count", pauseMs)) {
      if (value !== this.count + 1) this.wrong++;
      this.count = value;
      if (isBusy && value % 7 === 0) await this.turn.sleep(10);
    }
  }
}

export default app({ version: 1 })
  .keyed("loops/:key", Loop as new (key: string) => Loop, { wasUnnamed: true })
  .http({ exactPaths: false })
  .outside(effects);
