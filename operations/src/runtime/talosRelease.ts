/** Whether a version like `v1.15.0` is of Talos 1.MINOR or later. A pre-release counts as its release. */
export function isTalosAtLeast(version: string, minor: number): boolean {
  const [ownMajor = 0, ownMinor = 0] = version.replace(/^v/, '').split('.').map(Number);
  return ownMajor > 1 || (ownMajor === 1 && ownMinor >= minor);
}
