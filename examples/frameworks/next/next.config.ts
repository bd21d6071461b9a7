import { withMaceKen } from "maceken/next";
import type { NextConfig } from "next";

const config: NextConfig = {}; // what you have
export default withMaceKen(config);
