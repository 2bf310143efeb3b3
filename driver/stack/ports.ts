/**
 * A rollout reaches files, the backend, the cluster and the clock through ports. Every function has the stack as an
 * argument, so the stack carries them: one with the property `ports` has all of them there, any other gets the real ones.
 */
export function portsOr<T extends object>(real: T): (stack: object) => T {
  return (stack) => (stack as { ports?: T }).ports ?? real;
}
