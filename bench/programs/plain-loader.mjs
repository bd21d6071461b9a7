// What a program would be started with if it needed nothing but its types stripped: the floor of the start figures.
import { registerHooks } from "node:module";
import { load } from "./plain-hooks.mjs";

registerHooks({ load });
