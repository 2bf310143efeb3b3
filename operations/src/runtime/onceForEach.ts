/** Remembers the result for as long as the object exists. The object must not change afterwards. */
export function onceForEach<Of extends object, Result extends object | string>(
  compute: (of: Of) => Result,
): (of: Of) => Result {
  const results = new WeakMap<Of, Result>();
  return (of) => {
    let result = results.get(of);
    if (result === undefined) results.set(of, (result = compute(of)));
    return result;
  };
}
