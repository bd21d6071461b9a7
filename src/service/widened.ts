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

/**
 * A parameter of a callback, where an inline function may have a parameter of its own, as in `(services, unit = 100) => …`. TypeScript gives
 * `unit` the type of its default only if the declared type is assignable to that. So while the callback's type parameter `Own extends unknown`
 * is unresolved, this type has the members of `T`, but is assignable to everything. The second half lets a `T` be assigned to it.
 */
export type AddedParameter<T, Own> =
  | (Own extends unknown ? (unknown extends Own ? [T] : [any])[0] : never)
  | (T & ([Own] extends [unknown] ? any : never));
