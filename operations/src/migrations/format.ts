/** Turns one earlier form into the next. It recognizes that form, because a killed or targeted run leaves a mix of forms. */
export interface Migration<Data> {
  /** What it has done, for the event log. */
  done: string;
  /** Pure. @returns the same object if there is nothing to do. */
  apply: (data: Data) => Data;
}

export interface Format<Data> {
  /** The subject of a sentence. */
  name: string;
  /** Increase it when the last release would misread what this one stores. */
  version: number;
  /** The oldest first. */
  migrations: readonly Migration<Data>[];
}

export class NewerFormat extends Error {}

/**
 * Today's form of stored data.
 * @param stored the version that the data names. Undefined if it names none. @throws NewerFormat
 */
export function migrate<Data>(
  { name, version, migrations }: Format<Data>,
  data: Data,
  stored?: unknown,
): { data: Data; done: string[] } {
  if (stored !== undefined && !(Number(stored) <= version))
    throw new NewerFormat(
      `${name} is from a newer release of prox-ops: it has format ${JSON.stringify(stored)}, and this release ` +
        `reads formats up to ${version}. Update prox-ops.`,
    );
  const done: string[] = [];
  for (const migration of migrations) {
    const next = migration.apply(data);
    if (next !== data) done.push(migration.done);
    data = next;
  }
  return { data, done };
}
