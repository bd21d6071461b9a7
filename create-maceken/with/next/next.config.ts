import { withMaceKen } from "maceken/next";

export default withMaceKen({});
