import { availableParallelism } from 'node:os';
import { CacheSlot } from './cache';
import { type AnyToolName, catalog } from './catalog';
import { Downloader } from './download';
import { messageWithCause, ToolsError } from './errors';
import { buildInputs, canBuild, findGo, goBuild, type GoInstallation, requiredGo } from './go';
import { defaultCacheDirectory } from './locations';
import { withLock } from './lock';
import { type GoRelease, installGo, PINNED_GO } from './ownGo';
import { findOnPath } from './probe';
import type { ToolPhase, Source, ToolInProgress, ToolReporter } from './progress';
import type { Download, ToolSpec } from './spec';
import { isAtLeast } from './version';

export interface EnsureOptions {
  /** Cache folder; `defaultCacheDirectory()` by default. */
  readonly cacheDir?: string;
  /** Called for every step. */
  readonly progress?: ToolReporter;
  /** Whether to build a tool that no other source has; yes by default. */
  readonly builds?: boolean;
  /** The Go to install if a tool must be built, and the machine's Go cannot do that. */
  readonly go?: GoRelease | undefined;
}

/**
 * Returns the absolute paths of the tools. Each tool is taken from the first source that works: a compatible version on
 * PATH (unless PROX_OPS_TOOLS_FROM_PATH=0), the cache, the official download (unless PROX_OPS_TOOLS_DOWNLOAD=0), a Go build.
 * Without a fitting Go, it installs the pinned one into the cache, unless downloads are off.
 *
 * @throws ToolsError when a tool is not available. The message lists all that need a newer Go.
 */
export async function ensureTools<N extends AnyToolName>(
  names: readonly N[],
  options: EnsureOptions = {},
): Promise<Record<N, string>> {
  const known = catalog();
  const unknown = names.filter((name) => !(name in known));
  if (unknown.length > 0)
    throw new ToolsError(`unknown tools ${unknown.join(', ')}; known: ${Object.keys(known).join(', ')}`);
  const specs = [...new Set(names)].map((name) => known[name]);
  return Object.fromEntries(await ensureSpecs(specs, { go: PINNED_GO, ...options })) as Record<N, string>;
}

/** Like `ensureTools`, for any tool specification. @returns path by name. */
export async function ensureSpecs(
  specs: readonly ToolSpec[],
  { cacheDir = defaultCacheDirectory(), progress = () => undefined, builds = true, go }: EnsureOptions = {},
): Promise<Map<string, string>> {
  return new ToolRun(specs, { cacheDir, progress, builds, go }).resolve();
}

/** The path of a tool for which only the official download will do. @throws Error with the reason why there is none. */
export function ensureDownload(spec: ToolSpec, progress: ToolReporter): Promise<string> {
  return new ToolRun([spec], { cacheDir: defaultCacheDirectory(), progress, builds: false, go: undefined }).download(
    spec,
  );
}

function switchIsOn(name: string): boolean {
  const value = process.env[name] ?? '';
  if (!['', '0', '1'].includes(value)) throw new ToolsError(`${name}: expected 0 (off) or 1 (on), found "${value}"`);
  return value !== '0';
}

/** Packages wait for each other, so a build gains little from more. */
const USEFUL_CORES = 8;

const UNWRITABLE = ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR'];

/** State of one call of `ensureTools`. */
class ToolRun {
  private readonly usesPath = switchIsOn('PROX_OPS_TOOLS_FROM_PATH');
  private readonly downloads = switchIsOn('PROX_OPS_TOOLS_DOWNLOAD');
  private readonly started = Date.now();
  private readonly downloader = new Downloader();
  private readonly paths = new Map<string, string>();
  private readonly printedNotes = new Set<string>();
  private go: GoInstallation | undefined;

  constructor(
    private readonly specs: readonly ToolSpec[],
    private readonly settings: Required<EnsureOptions>,
  ) {}

  async resolve(): Promise<Map<string, string>> {
    if (this.usesPath) await this.findAllOnPath();
    if (this.missing().length > 0) {
      this.go = await findGo(this.settings.cacheDir, this.settings.go);
      this.findInCache();
    }
    if (!this.settings.builds) await this.downloadAll();
    await this.downloadUnbuildable();
    // All downloads come first, so that the cost of the builds is known before the first one.
    for (const spec of this.missing()) await this.install(spec, () => this.tryDownload(spec));
    this.announceBuilds();
    for (const spec of this.missing()) await this.install(spec, () => this.build(spec));
    this.settings.progress({ kind: 'finished', total: this.specs.length, ms: Date.now() - this.started });
    return this.paths;
  }

  async download(spec: ToolSpec): Promise<string> {
    const slot = this.downloadSlot(spec);
    const { download } = spec;
    if (!download) throw new ToolsError(`${spec.name} has no download for this machine`);
    if (!slot) throw new ToolsError('downloads are off, because PROX_OPS_TOOLS_DOWNLOAD is 0');
    if (!slot.isComplete())
      await this.install(spec, () =>
        this.fill(spec, slot, 'download', (partial) => this.fetch(spec, download, partial)),
      );
    return slot.program;
  }

  private missing(): ToolSpec[] {
    return this.specs.filter(({ name }) => !this.paths.has(name));
  }

  private async findAllOnPath(): Promise<void> {
    const found = await Promise.all(this.specs.map((spec) => findOnPath(spec)));
    for (const [index, spec] of this.specs.entries()) {
      const hit = found[index];
      if (hit) this.ready({ ...spec, version: hit.version }, 'path', hit.path, 0);
    }
  }

  private findInCache(): void {
    for (const spec of this.missing()) {
      const slot = [this.downloadSlot(spec), this.buildSlot(spec)].find((candidate) => candidate?.isComplete());
      if (slot) this.ready(spec, 'cache', slot.program, 0);
    }
  }

  private async downloadAll(): Promise<void> {
    for (const spec of this.missing())
      if (!(await this.tryDownload(spec)))
        throw new ToolsError(`${spec.name} ${spec.version} is not on PATH or in the cache, and has no download`);
  }

  /** Tools that this Go cannot build come first, so that a missing Go is reported before minutes of building. */
  private async downloadUnbuildable(): Promise<void> {
    const unavailable: ToolSpec[] = [];
    for (const spec of this.missing().filter(({ recipe }) => !canBuild(this.go, recipe)))
      if (!(await this.tryDownload(spec))) unavailable.push(spec);
    if (unavailable[0]) await this.tryOwnGo(unavailable[0]);
    const left = unavailable.filter(({ recipe }) => !canBuild(this.go, recipe));
    for (const spec of left) this.settings.progress({ kind: 'failed', ...this.subject(spec) });
    if (left.length > 0) throw new ToolsError(this.goMissing(left));
  }

  /** @param spec the first tool that needs it. A failure is reported as a note. */
  private async tryOwnGo(spec: ToolSpec): Promise<void> {
    const { cacheDir, go } = this.settings;
    if (!go || !this.downloads) return;
    this.phase(spec, 'downloading', `${go.version}, to compile it`);
    try {
      await installGo(cacheDir, go);
    } catch (error) {
      return this.noteOnce(spec, `${go.version} could not be installed: ${messageWithCause(error)}`);
    }
    this.go = await findGo(cacheDir, go);
    this.findInCache();
  }

  private goMissing(unavailable: readonly ToolSpec[]): string {
    const wanted = unavailable
      .map(({ recipe }) => requiredGo(recipe))
      .reduce((highest, next) => (isAtLeast(next, highest) ? next : highest));
    const tools = unavailable.map(({ name, version }) => `${name} ${version}`).join(', ');
    const found = this.go === undefined ? 'none' : this.go.version;
    const downloads = unavailable.flatMap(({ name, download }) => (download ? [`\n  ${name}: ${download.url}`] : []));
    const manualDownload = 'Or download these on another machine, and put the programs into a folder on PATH:';
    return (
      `${tools}: no compatible version on PATH or in the cache, and no download. Building them needs Go >= ${wanted}, ` +
      `and this machine has ${found}. Install Go (https://go.dev/dl) or these programs, then try again.` +
      (downloads.length === 0 ? '' : `\n${manualDownload}${downloads.join('')}`)
    );
  }

  private announceBuilds(): void {
    const specs = this.missing();
    if (specs.length === 0) return;
    const cpu = specs.reduce((sum, { recipe }) => sum + (recipe.minutes ?? 1), 0);
    const minutes = Math.ceil(cpu / Math.min(availableParallelism(), USEFUL_CORES));
    const { cacheDir, progress } = this.settings;
    progress({ kind: 'builds', names: specs.map(({ name }) => name), minutes, cacheDir });
  }

  private async install(spec: ToolSpec, get: () => Promise<unknown>): Promise<void> {
    try {
      await get();
    } catch (error) {
      this.settings.progress({ kind: 'failed', ...this.subject(spec) });
      throw this.withAdvice(spec, error);
    }
  }

  /** Adds advice to file system errors. */
  private withAdvice(spec: ToolSpec, error: unknown): unknown {
    const { cacheDir } = this.settings;
    const { code = '' } = error as NodeJS.ErrnoException;
    if (code === 'ENOSPC')
      return new ToolsError(`${spec.name}: the disk of ${cacheDir} is full. Free some space and try again`);
    if (!UNWRITABLE.includes(code)) return error;
    return new ToolsError(
      `${spec.name}: cannot write to the cache ${cacheDir} (${messageWithCause(error)}). Set PROX_OPS_CACHE to a writable folder`,
    );
  }

  /** @returns false when the download failed. It is reported as a note, and the caller builds the tool instead. */
  private async tryDownload(spec: ToolSpec): Promise<boolean> {
    const slot = this.downloadSlot(spec);
    const { download } = spec;
    if (!slot || !download) return false;
    try {
      await this.fill(spec, slot, 'download', (partial) => this.fetch(spec, download, partial));
      return true;
    } catch (error) {
      this.noteOnce(spec, `no download: ${messageWithCause(error)}`);
      return false;
    }
  }

  private async fetch(spec: ToolSpec, source: Download, partial: string): Promise<void> {
    this.phase(spec, 'downloading', new URL(source.url).host);
    const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
    await this.downloader.fetch(source, partial, (received, total) =>
      this.phase(spec, 'downloading', megabytes(received) + (total === undefined ? '' : ` of ${megabytes(total)}`)),
    );
  }

  private async build(spec: ToolSpec): Promise<void> {
    const slot = this.buildSlot(spec);
    const { go } = this;
    if (!slot || !go) throw new ToolsError(this.goMissing([spec]));
    await this.fill(spec, slot, 'build', async (partial) => {
      this.phase(spec, 'building', 'Go');
      await goBuild(go, spec, partial);
    });
  }

  private async fill(
    spec: ToolSpec,
    slot: CacheSlot,
    source: Source,
    make: (partial: string) => Promise<void>,
  ): Promise<void> {
    const startedAt = Date.now();
    const onWait = (pid: number) => this.phase(spec, 'waiting', `process ${pid} is installing it`);
    await withLock(slot.directory, { onWait }, async () => {
      if (slot.isComplete()) return this.ready(spec, 'cache', slot.program, Date.now() - startedAt);
      const partial = slot.prepare();
      await make(partial);
      await slot.finish(partial);
      this.ready(spec, source, slot.program, Date.now() - startedAt);
    });
  }

  private downloadSlot(spec: ToolSpec): CacheSlot | undefined {
    if (!this.downloads || !spec.download) return undefined;
    const { url, checksumUrl, archiveMember } = spec.download;
    return new CacheSlot(this.settings.cacheDir, spec, ['download', url, checksumUrl, archiveMember ?? '']);
  }

  private buildSlot(spec: ToolSpec): CacheSlot | undefined {
    return this.go && new CacheSlot(this.settings.cacheDir, spec, buildInputs(spec, this.go));
  }

  private ready(spec: ToolSpec, source: Source, path: string, ms: number): void {
    this.paths.set(spec.name, path);
    this.settings.progress({ kind: 'ready', source, path, ms, ...this.subject(spec) });
  }

  private phase(spec: ToolSpec, phase: ToolPhase, detail: string): void {
    this.settings.progress({ kind: 'phase', phase, detail, ...this.subject(spec) });
  }

  private noteOnce(spec: ToolSpec, text: string): void {
    if (this.printedNotes.has(text)) return;
    this.printedNotes.add(text);
    this.settings.progress({ kind: 'note', text, ...this.subject(spec) });
  }

  private subject({ name, version }: ToolSpec): ToolInProgress {
    const index = this.specs.findIndex((spec) => spec.name === name) + 1;
    return { index, total: this.specs.length, name, version };
  }
}
