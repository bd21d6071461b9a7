/**
 * Decodes the values for which the program has called `persistent`, in a heap that was loaded. In place of each, the
 * log has a *content*: an object that holds the result of `encode` (classes/encoded-values.ts). Runs `decode` functions
 * of the program.
 */
import { MaceKenError } from "../../base/error.ts";
import { decodeReachable, type ReplaceIn } from "../../codec/decoded-values.ts";
import { CodecFailure, decodeContent } from "../../codec/value-codec.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import type { Content, EncodedValues } from "../classes/encoded-values.ts";
import type { ListedObjects } from "./loaded-objects.ts";
import { isBareView, replaceInObject, replaceReferences } from "./replace-references.ts";

/** Values by their contents. */
export type DecodedValues = Pick<WeakMap<object, object>, "get" | "has" | "set" | "delete">;

/**
 * Replaces the references to contents by decoded values, in all loaded objects or in the new ones. `values` has the
 * values that are already decoded, and receives the others. Returns the contents that cannot be decoded: they are left
 * where they are.
 */
export function decodeLoaded(
  encodedValues: EncodedValues,
  loaded: ListedObjects,
  which: "all" | "new",
  values: DecodedValues,
): ReadonlyMap<object, CodecFailure> {
  const failures = new Map<object, CodecFailure>();
  const decode = (content: object): object => {
    try {
      const value = decodeContent(classOfInstance(content)!.info!.codec!, (content as Content).encoded);
      encodedValues.note(value, content as Content);
      return value;
    } catch (error) {
      if (!(error instanceof CodecFailure)) throw error;
      failures.set(content, error);
      return content;
    }
  };
  /** Contents that may hold other contents, and must be decoded after them. */
  const composed = new Set<object>();
  loaded.each(which, (object, { record }) => {
    if (record?.info?.codec === undefined || values.has(object)) return;
    const { encoded } = object as Content;
    if (typeof encoded === "object" && encoded !== null) composed.add(object);
    else values.set(object, decode(object));
  });
  // Only the new objects need to be visited: all others already have their values.
  const news = new Set<object>();
  const bareViews = new Set<object>();
  if (composed.size > 0)
    loaded.each(which, (object, shape) => {
      if (which === "new") news.add(object);
      if (isBareView(shape)) bareViews.add(object);
    });
  const replaceIn: ReplaceIn = (object, replace) => {
    if ((which === "all" || news.has(object)) && !bareViews.has(object)) replaceInObject(object, replace);
  };
  decodeReachable(composed, composed, decode, replaceIn, values);
  replaceReferences(loaded, values, which);
  for (const content of failures.keys()) values.delete(content);
  return failures;
}

/** The error for a content at `path` in the state. `missing`: the names of classes that the program does not have, which may be the reason. */
export function undecodable(
  path: string,
  content: Content,
  { message }: CodecFailure,
  missing: readonly string[],
): MaceKenError {
  const also = missing.length === 0 ? "" : `. The program also lacks classes of the data: ${missing.join(", ")}`;
  return new MaceKenError(
    "MK_CODEC_INVALID",
    `${path} is ${message}. It is stored as ${shown(content.encoded)}${also}`,
    { details: { path } },
  );
}

function shown(content: unknown): string {
  if (typeof content === "string") return JSON.stringify(content.length > 100 ? `${content.slice(0, 100)}…` : content);
  return typeof content === "object" && content !== null
    ? `an object with ${Object.keys(content).slice(0, 10).join(", ") || "no properties"}`
    : String(content);
}
