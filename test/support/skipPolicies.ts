/** The flags that skip the policies until tomorrow. */
export function skipPolicies(reason: string): string[] {
  return ['--skip-policies', `${new Date(Date.now() + 86_400_000).toISOString().slice(0, 10)}: ${reason}`];
}
