/**
 * Goal: after a take-back, `upgraded` runs again only if the operator allows it, and no other start is refused.
 * Method: versions of a program follow each other on one kernel, with all keys awake and with all asleep.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Version, VersionedNode } from "../keys/sleep/versions.ts";

const toCents = "if (from < 2) this.price *= 100;";

function release(version: number, steps?: string, more: Version = {}): Version {
  const hook = steps === undefined ? "" : `upgraded(from) { ${steps} }`;
  return { version, order: `price = 12; grant() { this.price++; } ${hook}`, ...more };
}

const back = (version: number, steps?: string): Version => release(version, steps, { takesBack: true });

/** Returns the option's value that the refusal names. */
function assertRefused(shop: VersionedNode, next: Version): string {
  const error = shop.deploy(next);
  assert.equal(error?.code, "MK_UPGRADE_REPEATED");
  return /--repeat-upgrade (\S+)/.exec(error.remedy)![1]!;
}

for (const sleeps of [false, true])
  describe(sleeps ? "sleeping keys" : "awake keys", () => {
    function shopAfter(first: Version, ...later: Version[]): VersionedNode {
      const shop = new VersionedNode(first, sleeps);
      shop.call("a", "make");
      for (const version of later) assert.equal(shop.deploy(version), undefined);
      assert.equal(shop.state.keyed!.size, sleeps ? 0 : 1);
      return shop;
    }

    it("a consent holds for one take-back, whatever time it names", () => {
      const shop = shopAfter(release(1), release(2, toCents), back(1));
      assert.match(shop.notes("warn").join(), /needs --repeat-upgrade/);
      assertRefused(shop, release(3, toCents));
      const named = assertRefused(shop, release(2, toCents));
      assert.equal(shop.call("a", "show").price, 1_200);
      for (const repeatUpgrade of [named, "2999-01-01T00:00Z"]) {
        const allowed = release(2, toCents, { repeatUpgrade });
        for (const version of [allowed, allowed, back(1)]) assert.equal(shop.deploy(version), undefined);
        assertRefused(shop, allowed);
      }
      assert.equal(shop.call("a", "show").price, 12_000_000);
      const repeatUpgrade = assertRefused(shop, release(2, toCents));
      assert.equal(shop.deploy(release(2, toCents, { repeatUpgrade })), undefined);
      assert.equal(shop.deploy(release(3, "this.grant();")), undefined);
    });

    it("a step that only starts work is refused too", () => {
      for (const step of ["this.turn.schedule(this.grant, 1e9);", "ref(Order, 'a').use();"])
        assertRefused(shopAfter(release(1), release(2, step), back(1)), release(3, step));
    });

    it("versions in between do not hide a conversion", () => {
      const late = release(4, "if (from < 4) this.price *= 100;");
      assertRefused(shopAfter(release(1), release(2, toCents), back(1), release(3)), late);
      assertRefused(shopAfter(release(1), release(2, toCents), release(3), back(2), back(1)), release(2, toCents));
      assertRefused(shopAfter(release(1), late, back(1), release(2)), late);
    });

    it("data that were born in the newer version count as converted", () => {
      assertRefused(shopAfter(release(2, toCents), back(1)), release(2, toCents));
      const shop = new VersionedNode(release(1), sleeps);
      shop.deploy(release(2, toCents));
      shop.call("a", "make");
      shop.deploy(back(1));
      assertRefused(shop, release(2, toCents));
    });

    it("a first conversion, and the steps of earlier versions, need no consent", () => {
      assert.equal(shopAfter(release(1), release(2), back(1), release(3, toCents)).call("a", "show").price, 1_200);
      const old = `this.turn.log.info("upgraded"); ${toCents}`;
      const withGrant = release(3, `${old} if (from < 3) this.grant();`);
      const shop = shopAfter(
        release(1),
        release(2, old),
        release(3, old),
        back(2, old),
        withGrant,
        back(2, old),
        release(3, old),
      );
      assert.equal(shop.call("a", "show").price, 1_201);
    });

    it("a step with a mark converts each key once", () => {
      const order = `price = 12; isInCents = false; born() { this.isInCents = true; }
        upgraded() { if (!this.isInCents) this.price *= 100; this.isInCents = true; }`;
      const marking = release(2, undefined, { order });
      const shop = shopAfter(release(1), marking, back(1));
      shop.call("b", "make");
      shop.deploy({ ...marking, repeatUpgrade: assertRefused(shop, marking) });
      assert.deepEqual([shop.call("a", "show").price, shop.call("b", "show").price], [1_200, 1_200]);
    });
  });

it("named services, keys without a kind and inherited steps count", () => {
  const before = `class Priced extends Service { static messages = { add: true }; price = 12; add() { this.price++; } upgraded(from) { ${toCents} } }
    class Bank extends Priced { upgraded(from) { super.upgraded(from); } }`;
  for (const declares of ['.service("bank", () => new Bank())', '.keyed("banks/:key", Bank, { wasUnnamed: true })']) {
    const at = (version: number, takesBack = false): Version =>
      release(version, undefined, { before, declares, takesBack });
    const shop = new VersionedNode(at(1), true);
    shop.node.call("bank.add");
    for (const version of [at(2), at(3), at(2, true), at(3), at(1, true)])
      assert.equal(shop.deploy(version), undefined);
    assertRefused(shop, at(2));
  }
});

it("a start says when the old URLs of a renamed kind get 404", () => {
  const renamed = '.keyed("sales/:id", Order, { was: "orders/:id" })';
  const shop = new VersionedNode(release(1), false);
  const noteOf = (declares: string): string => {
    assert.equal(shop.deploy(release(1, undefined, { declares })), undefined);
    return shop.notes("warn").join();
  };
  assert.match(noteOf(renamed), /orders\/:id is now sales\/:id.* 404.*exactPaths: false/);
  assert.equal(noteOf(renamed), "");
  assert.match(noteOf('.keyed("orders/:id", Order)'), /sales\/:id is now orders\/:id.* 404$/);
  assert.equal(noteOf(`${renamed}.http({ exactPaths: false })`), "");
});
