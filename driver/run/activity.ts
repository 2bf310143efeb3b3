/** Slow work of this process that logs no events. The views show the latest. */
const activities: string[] = [];

/** @param what like `Previewing the changes with Pulumi`. It is only shown, and is not in the event log. */
export async function doing<T>(what: string, work: () => Promise<T>): Promise<T> {
  activities.push(what);
  try {
    return await work();
  } finally {
    activities.splice(activities.lastIndexOf(what), 1);
  }
}

export function currentActivity(): string | undefined {
  return activities.at(-1);
}
