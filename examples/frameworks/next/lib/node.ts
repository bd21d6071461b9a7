import { sharedNode } from "maceken";
import { currentUser } from "./login";
import shop from "./shop";

export const node = sharedNode({
  app: shop.http({ basePath: "/api/shop", authenticate: currentUser }),
  name: "shop",
  data: process.env.SHOP_DATA ?? "data",
});
