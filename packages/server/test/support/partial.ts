/** The type of a fake `T`, which needs only the members that the component under test uses. */
type Parts<T> = T extends (...args: never[]) => unknown ? T : { readonly [Key in keyof T]?: Parts<T[Key]> }

export const partial = <T>(fake: Parts<NoInfer<T>>): T => fake as T
