/** A mapping that also has named keys stays an intersection: as one type, its optional keys would contradict the others. */
type Plain<T> = T extends object
  ? string extends keyof T
    ? Record<string, Plain<T[string & keyof T]>> & {
        [Key in keyof T as string extends Key ? never : Key]: Plain<T[Key]>;
      }
    : { [Key in keyof T]: Plain<T[Key]> }
  : T;

/**
 * Makes an inferred or internal type public: `const value = plainType<Internal>()`, and export `typeof value`. The compiler then
 * writes each field into the declarations. A reference would make the user's compiler read zod, which fails with older settings.
 */
export function plainType<T>(): Plain<T> {
  return undefined as never;
}
