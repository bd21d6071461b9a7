/** Lets the indexes of a standby, and tools that describe a log to people, see what the patches change. */
import { type KeyedOperation, operation } from "../changes/keyed-changes.ts";
import type { Shape } from "../objects/shapes.ts";
import type { KeyedTarget } from "./change-reader.ts";

/** Values are as the log has them: new objects are still empty. */
export interface LoaderWatch {
  /** Called before an image is applied. `made`: the patch made the object. */
  image(object: object, shape: Shape, made: boolean): void;
  /** Called before a key of a Map or Set changes. */
  entry(collection: object, kind: KeyedOperation, key: unknown, value: unknown): void;
  /** Called when the loader drops an object that no later turn can reach. */
  dropped?(object: object): void;
}

/** Notifies `watch` of each change before it is made. */
export function watched(target: KeyedTarget, object: object, watch: LoaderWatch): KeyedTarget {
  return {
    hasValues: target.hasValues,
    get: target.get,
    set(key, value) {
      watch.entry(object, operation.set, key, value);
      target.set(key, value);
    },
    delete(key) {
      watch.entry(object, operation.delete, key, undefined);
      target.delete(key);
    },
    clear() {
      watch.entry(object, operation.clear, undefined, undefined);
      target.clear();
    },
  };
}
