/** Keeps programs compiling that read the type of a parameter which a later version has widened. Nothing here runs. */

/**
 * A parameter type that accepts more than it did in an earlier version. A call is checked against `T`. In `Parameters<typeof f>` the type is
 * `any`, so that code which reads the value as its earlier type compiles, and so does code which assigns the wider values.
 *
 * `Read` is a type parameter of the function, with the default `never`. Calls leave it at that default, and `Parameters` makes it `unknown`.
 * Inside a function of the type `typeof f` it is unresolved. The tuples keep TypeScript from dropping the branch `any` there.
 * @group Supporting types
 */
export type Widened<T, Read> = (unknown extends Read ? [any] : [T])[0];
