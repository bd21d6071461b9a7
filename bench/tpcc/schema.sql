-- The tables derived from TPC-C, and the five transactions as functions. Money is in cents, rates in 1/10,000, times in milliseconds.
create table warehouse (w int primary key, name text, street1 text, street2 text, city text, state text, zip text, tax int, ytd bigint);
create table district (w int, d int, name text, street1 text, street2 text, city text, state text, zip text, tax int, ytd bigint, next int, primary key (w, d));
create table customer (w int, d int, c int, first text collate "C", middle text, last text collate "C", street1 text, street2 text, city text, state text, zip text, phone text,
  since bigint, credit text, "limit" int, discount int, balance bigint, ytd bigint, payments int, deliveries int, data text, primary key (w, d, c)) with (fillfactor = 90);
create index on customer (w, d, last, first);
create table history (w int, d int, cw int, cd int, c int, at bigint, amount int, data text);
create table orders (w int, d int, o int, c int, at bigint, carrier int, count int, "allLocal" boolean, primary key (w, d, o));
create index on orders (w, d, c, o);
create table new_order (w int, d int, o int, primary key (w, d, o));
create table order_line (w int, d int, o int, n int, item int, supply int, quantity int, amount int, "deliveredAt" bigint, info text, primary key (w, d, o, n));
create table item (item int primary key, image int, name text, price int, data text);
create table stock (w int, item int, quantity int, infos text[], ytd int, orders int, remotes int, data text, primary key (w, item)) with (fillfactor = 90);

create function customer_id(_w int, _d int, _c int, _last text) returns int stable language plpgsql as $$
declare ids int[];
begin
  select array(select c from customer where w = _w and d = _d and last = _last order by first) into ids;
  return ids[(cardinality(ids) + 1) / 2];
end $$;

create function new_order(_w int, _d int, _c int, _items int[], _supplies int[], _quantities int[], _at bigint) returns json language plpgsql as $$
declare _o int; _wtax int; _dtax int; cu record; it record; st record; _sum bigint := 0; _amount int; shown json[] := '{}';
begin
  select tax into _wtax from warehouse where w = _w;
  update district set next = next + 1 where w = _w and d = _d returning next - 1, tax into _o, _dtax;
  select last, credit, discount into cu from customer where w = _w and d = _d and c = _c;
  insert into orders values (_w, _d, _o, _c, _at, null, cardinality(_items), _w = all (_supplies));
  insert into new_order values (_w, _d, _o);
  for i in 1 .. cardinality(_items) loop
    select name, price, data into it from item where item = _items[i];
    if not found then raise exception 'no such item'; end if;
    update stock set quantity = quantity - _quantities[i] + case when quantity >= _quantities[i] + 10 then 0 else 91 end,
        ytd = ytd + _quantities[i], orders = orders + 1, remotes = remotes + (_supplies[i] <> _w)::int
      where w = _supplies[i] and item = _items[i] returning quantity, infos[_d] as info, data into st;
    _amount := _quantities[i] * it.price;
    _sum := _sum + _amount;
    insert into order_line values (_w, _d, _o, i, _items[i], _supplies[i], _quantities[i], _amount, null, st.info);
    shown[i] := json_build_object('item', _items[i], 'name', it.name, 'stock', st.quantity,
      'brand', case when strpos(it.data, 'ORIGINAL') > 0 and strpos(st.data, 'ORIGINAL') > 0 then 'B' else 'G' end, 'price', it.price, 'amount', _amount);
  end loop;
  return json_build_object('o', _o, 'at', _at, 'last', cu.last, 'credit', cu.credit, 'discount', cu.discount, 'wTax', _wtax, 'dTax', _dtax,
    'total', _sum * (10000 - cu.discount) * (10000 + _wtax + _dtax) / 100000000, 'lines', shown);
end $$;

create function payment(_w int, _d int, _cw int, _cd int, _c int, _last text, _amount int, _at bigint) returns json language plpgsql as $$
declare wa warehouse; di district; cu customer;
begin
  if _c is null then _c := customer_id(_cw, _cd, _c, _last); end if;
  update warehouse set ytd = ytd + _amount where w = _w returning * into wa;
  update district set ytd = ytd + _amount where w = _w and d = _d returning * into di;
  update customer set balance = balance - _amount, ytd = ytd + _amount, payments = payments + 1,
      data = case when credit = 'BC' then left(concat_ws(' ', c, _cd, _cw, _d, _w, _amount) || '|' || data, 500) else data end
    where w = _cw and d = _cd and c = _c returning * into cu;
  insert into history values (_w, _d, _cw, _cd, _c, _at, _amount, wa.name || '    ' || di.name);
  return json_build_object('at', _at,
    'warehouse', json_build_object('street1', wa.street1, 'street2', wa.street2, 'city', wa.city, 'state', wa.state, 'zip', wa.zip),
    'district', json_build_object('street1', di.street1, 'street2', di.street2, 'city', di.city, 'state', di.state, 'zip', di.zip),
    'customer', json_build_object('c', _c, 'first', cu.first, 'middle', cu.middle, 'last', cu.last,
      'address', json_build_object('street1', cu.street1, 'street2', cu.street2, 'city', cu.city, 'state', cu.state, 'zip', cu.zip),
      'phone', cu.phone, 'since', cu.since, 'credit', cu.credit, 'limit', cu."limit", 'discount', cu.discount, 'balance', cu.balance,
      'data', case when cu.credit = 'BC' then left(cu.data, 200) end));
end $$;

create function order_status(_w int, _d int, _c int, _last text) returns json stable language plpgsql as $$
declare cu record; od record; _lines json;
begin
  if _c is null then _c := customer_id(_w, _d, _c, _last); end if;
  select c, first, middle, last, balance into cu from customer where w = _w and d = _d and c = _c;
  select o, at, carrier into od from orders where w = _w and d = _d and c = _c order by o desc limit 1;
  select json_agg(l) into _lines from (select item, supply, quantity, amount, "deliveredAt" from order_line where w = _w and d = _d and o = od.o order by n) l;
  return json_build_object('customer', to_json(cu), 'order', json_build_object('o', od.o, 'at', od.at, 'carrier', od.carrier, 'lines', _lines));
end $$;

create function delivery(_w int, _carrier int, _at bigint) returns json language plpgsql as $$
declare _o int; _c int; _total bigint; done int[] := '{}';
begin
  for _d in 1 .. 10 loop
    select o into _o from new_order where w = _w and d = _d order by o limit 1 for update;
    done[_d] := _o;
    continue when _o is null;
    delete from new_order where w = _w and d = _d and o = _o;
    update orders set carrier = _carrier where w = _w and d = _d and o = _o returning c into _c;
    with l as (update order_line set "deliveredAt" = _at where w = _w and d = _d and o = _o returning amount) select sum(amount) into _total from l;
    update customer set balance = balance + _total, deliveries = deliveries + 1 where w = _w and d = _d and c = _c;
  end loop;
  return to_json(done);
end $$;

create function stock_level(_w int, _d int, _threshold int) returns json stable language plpgsql as $$
declare _next int; _low int;
begin
  select next into _next from district where w = _w and d = _d;
  select count(*) into _low from stock where w = _w and quantity < _threshold
    and item = any (array(select item from order_line where w = _w and d = _d and o >= _next - 20 and o < _next));
  return to_json(_low);
end $$;
