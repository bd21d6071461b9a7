/**
 * Locates the files of this package. Only this file counts folders: it is one level below `dist/` both on its own and
 * in the bundle, while other files are deeper in one build than in the other.
 */

/** The URL of `dist/`, which contains both builds. */
export const buildUrl: URL = new URL("../", import.meta.url);

/** A file or folder of the package, such as `package.json`. */
export function packageUrl(path: string): URL {
  return new URL(`../${path}`, buildUrl);
}
