import type { VersionRange } from './version';

/** How to get a program's version. */
export interface VersionProbe {
  readonly args: readonly string[];
  /** Matches the program's output. The first group is the version. */
  readonly pattern: RegExp;
}

/** How to build a program with Go. */
export interface GoRecipe {
  /** Folder with the go.mod and go.sum that pin all sources. */
  readonly moduleDir: string;
  /** Import path of the program. */
  readonly packagePath: string;
  /** Linker flags, which set the program's version. */
  readonly ldflags: string;
  /** About how many minutes of CPU time a slow core needs, after the programs that come before it in the catalog. */
  readonly minutes?: number;
  /** The program has parts in C, so it needs gcc. */
  readonly cgo?: boolean;
}

/** An official download. Projects without checksums have none, because every download is verified. */
export interface Download {
  readonly url: string;
  /** Checksum file: lines 'SHA256  NAME', or only a SHA256. */
  readonly checksumUrl: string;
  /** Path of the program in a .tar.gz, or with `/` at its end a folder of programs; absent when the download is the program. */
  readonly archiveMember?: string;
}

/** One program that the lab needs. */
export interface ToolSpec {
  readonly name: string;
  /** Version to download or build, for example 'v1.2.3'. */
  readonly version: string;
  /** Compatible versions, which are used when they are on PATH. */
  readonly accepts: VersionRange;
  readonly probe: VersionProbe;
  readonly recipe: GoRecipe;
  /** Download for this machine, if there is one. */
  readonly download?: Download | undefined;
}
