/** A small billing app in three commits, as text. The second one charges a mandate that older invoices lack, and the third repairs that. */

export type Commit = "first" | "bad" | "fixed";

const paidWith: Readonly<Record<Commit, string>> = {
  first: "this.card",
  bad: "this.mandate",
  fixed: "this.mandate || this.card",
};

export function billingText(commit: Commit): string {
  return `import { createHmac } from "node:crypto";
import { app, effect, Service } from "maceken";

const effects = {
  authorize: effect(async (_, card: string) => "mandate of " + card),
  charge: effect(
    async ({ idempotencyKey, signal }, reference: string, card: string, cents: number) => {
      const body = JSON.stringify({ idempotencyKey, reference, card, cents });
      const { ok, status } = await fetch(process.env.PROVIDER!, { method: "POST", body, signal });
      if (!ok) throw new Error("status " + status);
    },
    { tries: 2 },
  ),
};

class Invoice extends Service<typeof effects> {
  static readonly messages = { issue: { creates: true }, due: true, settle: true, show: { readOnly: true } } as const;
  card: string = "";
  ${commit === "first" ? "" : 'mandate: string = "";'}
  status: string = "open";
  readonly notice = this.turn.event<void>();
  readonly payment = this.turn.event<void>();
  isSettled: boolean = false;
  issue(card: string, cents: number) {
    this.card = card;
    this.turn.every(() => { this.show(); }, { cron: "0 0 5 * *", name: "statement" });
    void this.collect(cents);
  }
  due() {
    this.notice.resolve();
  }
  settle() {
    if (!this.isSettled) this.payment.resolve();
    this.isSettled = true;
  }
  show() {
    return this.status;
  }
  private async collect(cents: number) {
    ${commit === "first" ? "" : 'this.mandate = await this.turn.outside("authorize", this.card);'}
    await this.notice;
    const reference = this.turn.self.params!.id!;
    await this.turn.outside("charge", reference, ${paidWith[commit]}, cents);
    await this.payment;
    this.status = "paid";
  }
}

export default app({ version: 1, failure: "hold" })
  .keyed("invoices/:id", Invoice, { history: "30 d" })
  .outside(effects)
  .http({
    async fetch(request, node) {
      const body = await request.text();
      const isSigned = createHmac("sha256", "secret").update(body).digest("hex") === request.headers.get("x-signature");
      if (!isSigned) return new Response(null, { status: 400 });
      await node.client("invoices")(body).settle();
      return new Response();
    },
  });
`;
}
