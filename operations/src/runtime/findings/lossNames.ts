import { hash } from 'node:crypto';

/*
 * The names of `rollout.expendableVolumes`. A claim, a directory or a snapshot can be created again under its old name, and
 * then has other data. So a blocker prints NAME@ID, where the id identifies the object that was seen.
 */

const WITH_ID = /^(.+)@([0-9a-f]{8}|\*)$/s;

/** @param identity what differs for any later object of this name, and stays the same from the plan to the deletion. */
export function boundName(name: string, ...identity: (string | number | undefined)[]): string {
  return `${name}@${hash('sha256', JSON.stringify([name, ...identity])).slice(0, 8)}`;
}

export function withoutId(name: string): string {
  return WITH_ID.exec(name)?.[1] ?? name.replace(/\/+$/, '');
}

/** Whether the entry accepts the loss of only one object. */
export function isBound(entry: string): boolean {
  return ![undefined, '*'].includes(idOf(entry));
}

/** An entry covers an object with an id if it has that id, or if it is a pattern. */
export function covers(entry: string, name: string): boolean {
  if (isBound(entry)) return entry === name;
  return (entry.includes('*') || !isBound(name)) && matchesName(withoutId(entry), withoutId(name));
}

/** The entries that spell out this name, with any id or without one. */
export function entriesNamed(name: string, entries: readonly string[]): string[] {
  return entries.filter((entry) => withoutId(entry) === withoutId(name));
}

function idOf(name: string): string | undefined {
  return WITH_ID.exec(name)?.[2];
}

/** `*` does not match the colon, so a pattern for claims never accepts a directory, or a name like `emptyDir:shop/db`. */
function matchesName(pattern: string, name: string): boolean {
  const parts = pattern.split(/\*+/).map((part) => RegExp.escape(part));
  return new RegExp(`^${parts.join('[^:]*')}$`).test(name);
}
