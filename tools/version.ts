import { parse, type SemVer } from 'semver';

/** Versions from `from` (included) to `below` (excluded). */
export interface VersionRange {
  readonly from: string;
  readonly below: string;
}

/** Parses '1.2.3', 'v1.2.3', 'v1.2.3-rc.1+build', and Go's '1.26'. */
export function parseVersion(text: string): SemVer | undefined {
  return parse(text.trim().replace(/^v?\d+\.\d+(?![.\d])/, '$&.0'), { loose: true }) ?? undefined;
}

/**
 * Whether `found` is in the range. Pre-releases are not: v1.36.3-alpha.1 may lack features of v1.36.3, and vendors also
 * mark their builds with a hyphen.
 */
export function fits(found: string, range: VersionRange): boolean {
  const version = parseVersion(found);
  return (
    version !== undefined &&
    version.prerelease.length === 0 &&
    version.compareMain(expectVersion(range.from)) >= 0 &&
    version.compareMain(expectVersion(range.below)) < 0
  );
}

/** A version and its later patch releases. */
export function sameMinor(from: string): VersionRange {
  const { major, minor } = expectVersion(from);
  return { from, below: `${major}.${minor + 1}.0` };
}

/** Whether `found` is `wanted` or later. Ignores pre-release parts. False when `found` is not a version. */
export function isAtLeast(found: string, wanted: string): boolean {
  const version = parseVersion(found);
  return version !== undefined && version.compareMain(expectVersion(wanted)) >= 0;
}

function expectVersion(text: string): SemVer {
  const version = parseVersion(text);
  if (!version) throw new Error(`expected a version like 1.2.3, found "${text}"`);
  return version;
}
