/** Goal: calls of 0.5.0 follow the edits that their frames allow, and start wherever they did before. Method: the pairs in places.ts. */
import { describeCases } from "./places.ts";

describeCases(true);
