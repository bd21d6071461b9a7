/** An array stays the same object when it grows, so the aspect never runs. Watch its length. */
import { watch } from "maceken";
import { Hall, hallWorld } from "../hall.ts";

export class WatchesArray extends Hall {
  static override readonly aspects = [
    watch(
      (hall: Hall) => hall.sales,
      (hall) => hall.show(),
    ),
  ];
}

export default hallWorld(WatchesArray);
