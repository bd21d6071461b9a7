/** For a parameter to which a test passes other values than its type has. TypeScript reads it as `T`, and the node checks nothing. */
export type Unchecked<T> = [T] extends [unknown] ? T : never;
