/** The app of the campaign with sleeping keys, as `maceken run --spare` loads it. */
import { bankApp } from "./sleep-services.ts";

export default bankApp(Number(process.env["BANK_VERSION"]));
