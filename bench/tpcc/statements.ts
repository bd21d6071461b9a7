/** The five transactions as an application sends them to PostgreSQL, statement by statement. The names and answers are those of app.ts. */
import type pg from "pg";
import type { Handlers, WantedItem, Who } from "./inputs.ts";
import { type Query, queryOn } from "./query.ts";

const beginReading = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

export function statementsOn(pool: pg.Pool): Handlers {
  return {
    newOrder: (...args) => transaction(pool, "BEGIN", (query) => newOrder(query, ...args)),
    payment: (...args) => transaction(pool, "BEGIN", (query) => payment(query, ...args)),
    orderStatus: (...args) => transaction(pool, beginReading, (query) => orderStatus(query, ...args)),
    delivery: (...args) => transaction(pool, "BEGIN", (query) => delivery(query, ...args)),
    stockLevel: (...args) => transaction(pool, beginReading, (query) => stockLevel(query, ...args)),
  };
}

async function transaction(pool: pg.Pool, begin: string, work: (query: Query) => Promise<unknown>): Promise<unknown> {
  const client = await pool.connect();
  try {
    await client.query(begin);
    const result = await work(queryOn(client));
    await client.query("COMMIT");
    return result;
  } catch (error) {
    await client.query("ROLLBACK");
    throw error;
  } finally {
    client.release();
  }
}

async function newOrder(query: Query, w: number, d: number, c: number, wanted: WantedItem[]): Promise<unknown> {
  const at = Date.now();
  const [{ wtax, last, credit, discount }] = await query(
    "select tax as wtax, last, credit, discount from warehouse join customer using (w) where w = $1 and d = $2 and c = $3",
    w,
    d,
    c,
  );
  const [{ o, tax }] = await query(
    "update district set next = next + 1 where w = $1 and d = $2 returning next - 1 as o, tax",
    w,
    d,
  );
  await query(
    "insert into orders values ($1, $2, $3, $4, $5, null, $6, $7)",
    w,
    d,
    o,
    c,
    at,
    wanted.length,
    wanted.every((line) => line.supply === w),
  );
  await query("insert into new_order values ($1, $2, $3)", w, d, o);
  const lines: object[] = [];
  let sum = 0;
  for (const { item, supply, quantity } of wanted) {
    const [product] = await query("select name, price, data from item where item = $1", item);
    if (product === undefined) throw new Error("no such item");
    const [stock] = await query(
      `update stock set quantity = quantity - $3 + case when quantity >= $3 + 10 then 0 else 91 end,
        ytd = ytd + $3, orders = orders + 1, remotes = remotes + $4
        where w = $1 and item = $2 returning quantity, infos[$5] as info, data`,
      supply,
      item,
      quantity,
      Number(supply !== w),
      d,
    );
    const amount = quantity * product.price;
    sum += amount;
    await query(
      "insert into order_line values ($1, $2, $3, $4, $5, $6, $7, $8, null, $9)",
      w,
      d,
      o,
      lines.length + 1,
      item,
      supply,
      quantity,
      amount,
      stock.info,
    );
    const brand = product.data.includes("ORIGINAL") && stock.data.includes("ORIGINAL") ? "B" : "G";
    lines.push({ item, name: product.name, stock: stock.quantity, brand, price: product.price, amount });
  }
  const total = Math.floor((sum * (10000 - discount) * (10000 + wtax + tax)) / 1e8);
  return { o, at, last, credit, discount, wTax: wtax, dTax: tax, total, lines };
}

async function payment(
  query: Query,
  w: number,
  d: number,
  cw: number,
  cd: number,
  who: Who,
  amount: number,
): Promise<unknown> {
  const at = Date.now();
  const c = await customerId(query, cw, cd, who);
  const [warehouse] = await query(
    "update warehouse set ytd = ytd + $2 where w = $1 returning name, street1, street2, city, state, zip",
    w,
    amount,
  );
  const [district] = await query(
    "update district set ytd = ytd + $3 where w = $1 and d = $2 returning name, street1, street2, city, state, zip",
    w,
    d,
    amount,
  );
  const [customer] = await query(
    `update customer set balance = balance - $4, ytd = ytd + $4, payments = payments + 1,
      data = case when credit = 'BC' then left($5 || data, 500) else data end
      where w = $1 and d = $2 and c = $3
      returning first, middle, last, street1, street2, city, state, zip, phone, since, credit, "limit", discount, balance,
        case when credit = 'BC' then left(data, 200) end as data`,
    cw,
    cd,
    c,
    amount,
    `${c} ${cd} ${cw} ${d} ${w} ${amount}|`,
  );
  await query(
    "insert into history values ($1, $2, $3, $4, $5, $6, $7, $8)",
    w,
    d,
    cw,
    cd,
    c,
    at,
    amount,
    `${warehouse.name}    ${district.name}`,
  );
  const { first, middle, last, phone, since, credit, limit, discount, balance, data } = customer;
  return {
    at,
    warehouse: addressOf(warehouse),
    district: addressOf(district),
    customer: {
      c,
      first,
      middle,
      last,
      address: addressOf(customer),
      phone,
      since,
      credit,
      limit,
      discount,
      balance,
      data,
    },
  };
}

async function orderStatus(query: Query, w: number, d: number, who: Who): Promise<unknown> {
  const c = await customerId(query, w, d, who);
  const [customer] = await query(
    "select c, first, middle, last, balance from customer where w = $1 and d = $2 and c = $3",
    w,
    d,
    c,
  );
  const [order] = await query(
    "select o, at, carrier from orders where w = $1 and d = $2 and c = $3 order by o desc limit 1",
    w,
    d,
    c,
  );
  const lines = await query(
    `select item, supply, quantity, amount, "deliveredAt" from order_line where w = $1 and d = $2 and o = $3 order by n`,
    w,
    d,
    order.o,
  );
  return { customer, order: { ...order, lines } };
}

async function delivery(query: Query, w: number, carrier: number): Promise<unknown> {
  const delivered: (number | null)[] = [];
  for (let d = 1; d <= 10; d++) {
    const [oldest] = await query("select o from new_order where w = $1 and d = $2 order by o limit 1 for update", w, d);
    delivered.push(oldest?.o ?? null);
    if (oldest === undefined) continue;
    await query("delete from new_order where w = $1 and d = $2 and o = $3", w, d, oldest.o);
    const [{ c }] = await query(
      "update orders set carrier = $4 where w = $1 and d = $2 and o = $3 returning c",
      w,
      d,
      oldest.o,
      carrier,
    );
    const lines = await query(
      `update order_line set "deliveredAt" = $4 where w = $1 and d = $2 and o = $3 returning amount`,
      w,
      d,
      oldest.o,
      Date.now(),
    );
    await query(
      "update customer set balance = balance + $4, deliveries = deliveries + 1 where w = $1 and d = $2 and c = $3",
      w,
      d,
      c,
      lines.reduce((sum, line) => sum + line.amount, 0),
    );
  }
  return delivered;
}

async function stockLevel(query: Query, w: number, d: number, threshold: number): Promise<unknown> {
  const [{ next }] = await query("select next from district where w = $1 and d = $2", w, d);
  const [{ count }] = await query(
    `select count(*) from stock where w = $1 and quantity < $4
      and item = any (array(select item from order_line where w = $1 and d = $2 and o >= $3 - 20 and o < $3))`,
    w,
    d,
    next,
    threshold,
  );
  return count;
}

async function customerId(query: Query, w: number, d: number, who: Who): Promise<number> {
  if (typeof who === "number") return who;
  const rows = await query("select c from customer where w = $1 and d = $2 and last = $3 order by first", w, d, who);
  return rows[Math.ceil(rows.length / 2) - 1].c;
}

function addressOf({ street1, street2, city, state, zip }: pg.QueryResultRow): object {
  return { street1, street2, city, state, zip };
}
