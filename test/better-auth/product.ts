/** An app whose tenants follow the organisations of Better Auth. */
import { app, type Messages, ref, Rejection, Service } from "maceken";
import { type LoginChange, LoginRow, Logins } from "maceken/better-auth";

export class Tenant extends Service {
  static readonly messages: Messages<Tenant> = {
    create: { creates: true, from: "peers" },
    close: { from: "peers" },
    creations: { readOnly: true },
  };
  count = 0;

  constructor(_id: string) {
    super();
  }
  create(): void {
    this.count++;
  }
  close(): void {
    this.turn.erase();
  }
  creations(): number {
    return this.count;
  }
}

export class TenantLogins extends Logins {
  protected override changed({ model, before, after }: LoginChange): PromiseLike<unknown> | void {
    if (after?.["name"] === "reserved") throw new Rejection("this name is reserved", { code: "RESERVED" });
    if (model !== "organization") return;
    if (before === undefined) return ref(Tenant, String(after!.id)).create();
    if (after === undefined) return ref(Tenant, String(before.id)).close();
  }
}

export const product = app({ version: 1, failure: "hold" })
  .keyed("logins/:realm", TenantLogins)
  .keyed("logins/:realm/loginRows/:id", LoginRow)
  .keyed("tenants/:id", Tenant);
