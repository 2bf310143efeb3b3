/** Remembers the result for as long as the object exists. The object must not change afterwards. */
export function onceForEach<Of extends object, Result>(compute: (of: Of) => Result): (of: Of) => Result {
  const results = new WeakMap<Of, Result>();
  return (of) => {
    if (!results.has(of)) results.set(of, compute(of));
    return results.get(of) as Result;
  };
}
