import { sharedNode } from "maceken";
import shop from "./shop.ts";

// Pages, routes and actions call it like this: await node.client("customers")("ann").latest()
export const node = sharedNode({ app: shop, name: "shop", data: process.env.SHOP_DATA ?? "data" });
