/** The former names of functions of work/key-of-work.ts. */
export { adoptPromises, serviceOfCall as ownerOfCall, serviceOfPromise as ownerOf } from "../work/key-of-work.ts";
