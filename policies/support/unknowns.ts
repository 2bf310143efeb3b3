/**
 * Reading a value that a preview does not know yet throws an error, and the policy SDK then reports that it could not run
 * the policy. This class delays that error, so that one unknown value does not hide violations in others. A policy with
 * an unknown value never passes.
 */
export class Unknowns {
  private first: Error | undefined;

  /** The value read, or undefined when it is not known yet. */
  attempt<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!isUnknownValue(error)) throw error;
      this.first ??= error;
      return undefined;
    }
  }

  /** Checks each subject, even if another one has unknown values. */
  each<T>(subjects: Iterable<T>, check: (subject: T) => void): void {
    for (const subject of subjects) this.attempt(() => check(subject));
  }

  /** Runs a policy, and then throws the first delayed error, if any, so that the SDK reports it. */
  static during(check: (unknowns: Unknowns) => void): void {
    const unknowns = new Unknowns();
    unknowns.attempt(() => check(unknowns));
    if (unknowns.first) throw unknowns.first;
  }
}

/** The SDK does not export its error class. No other error has this property. */
export function isUnknownValue(error: unknown): error is Error {
  return error instanceof Error && 'unknownTypeSentinel' in error;
}

export interface Leaf {
  /** `spec.containers[0].image` */
  path: string;
  /** The last property name of the path, without indexes. */
  key: string;
  value: string | number | boolean;
}

/** Visits each known value in a resource's inputs. Unknown values are recorded and skipped. */
export function walk(props: unknown, unknowns: Unknowns, visit: (leaf: Leaf) => void, path = '', key = ''): void {
  if (typeof props === 'string' || typeof props === 'number' || typeof props === 'boolean') {
    visit({ path, key, value: props });
    return;
  }
  if (props === null || typeof props !== 'object') return;
  for (const name of Object.keys(props)) {
    // Reading an unknown value throws.
    const inner = unknowns.attempt(() => (props as Record<string, unknown>)[name]);
    const isIndex = Array.isArray(props);
    const next = isIndex ? `${path}[${name}]` : path === '' ? name : `${path}.${name}`;
    walk(inner, unknowns, visit, next, isIndex ? key : name);
  }
}
