/** Goal: after a purge, erased data are in no file of the node, or the purge says where and until when. Method: purged-clinic.ts. */
import { test } from "node:test";
import { seed } from "../lib/seed.ts";
import { PurgedClinic } from "./purged-clinic.ts";

test("a purge removes or names every copy of erased keys", () => new PurgedClinic({ seed, sleeps: true }).judge());
