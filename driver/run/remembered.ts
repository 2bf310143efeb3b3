/** Computes the value of a key once, also for callers that ask at the same time. A failure is forgotten. */
export function remembered<T>(known: Map<string, Promise<T>>, key: string, compute: () => Promise<T>): Promise<T> {
  const value =
    known.get(key) ??
    compute().catch((error: unknown) => {
      known.delete(key);
      throw error;
    });
  known.set(key, value);
  return value;
}
