import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageWithCause, ToolsError } from './errors';
import { defaultCacheDirectory } from './locations';
import { ownGoProgram, PINNED_GO } from './ownGo';
import { runProgram } from './process';
import type { GoRecipe, ToolSpec } from './spec';
import { isAtLeast } from './version';

type GoProgram = Pick<ToolSpec, 'name' | 'recipe'>;

/** The installed Go. */
export interface GoInstallation {
  readonly program: string;
  /** For example 'go1.27.5'. */
  readonly version: string;
  /** For example 'linux/amd64'. */
  readonly platform: string;
}

/** The Go in the cache, or else the one on PATH. The cache comes first, because a change of Go would rebuild every tool. */
export async function findGo(
  cacheDir = defaultCacheDirectory(),
  release = PINNED_GO,
): Promise<GoInstallation | undefined> {
  const own = ownGoProgram(cacheDir, release);
  const program = existsSync(own) ? own : 'go';
  try {
    const { code, stdout } = await runProgram(program, ['env', 'GOVERSION', 'GOHOSTOS', 'GOHOSTARCH'], {
      env: goEnv(program),
    });
    const [version, os, arch] = stdout.trim().split('\n');
    return code === 0 && version && os && arch ? { program, version, platform: `${os}/${arch}` } : undefined;
  } catch {
    return undefined;
  }
}

/** The Go version that go.mod requires, for example '1.27.0'. */
export function requiredGo(recipe: GoRecipe): string {
  const file = join(recipe.moduleDir, 'go.mod');
  const version = /^go (\S+)$/m.exec(readFileSync(file, 'utf8'))?.[1];
  if (version === undefined) throw new ToolsError(`${file} has no line "go VERSION"`);
  return version;
}

/** Whether the installed Go can build a recipe. */
export function canBuild(go: GoInstallation | undefined, recipe: GoRecipe): boolean {
  if (go === undefined) return false;
  // Accept every development version ('devel go1.27-abc').
  const release = /^go(\d\S*)/.exec(go.version)?.[1]?.replace(/(rc|beta)\d+$/, '');
  return release === undefined || isAtLeast(release, requiredGo(recipe));
}

/** Everything that affects the built program. */
export function buildInputs(spec: GoProgram, go: GoInstallation): string[] {
  const { moduleDir, packagePath } = spec.recipe;
  const files = [join(moduleDir, 'go.mod'), join(moduleDir, 'go.sum')];
  const contents = files.map((file) => (existsSync(file) ? readFileSync(file, 'utf8') : ''));
  return ['go', ...contents, packagePath, ...buildFlags(spec.recipe), go.version, go.platform];
}

/**
 * Builds a program into the file `output`.
 * @throws ToolsError with the last lines of the compiler's output, or saying that the disk is full.
 */
export async function goBuild({ program }: GoInstallation, spec: GoProgram, output: string): Promise<void> {
  const { moduleDir, packagePath } = spec.recipe;
  const args = ['build', ...buildFlags(spec.recipe), '-o', output, packagePath];
  const env = { ...goEnv(program), ...(spec.recipe.cgo && { CGO_ENABLED: '1' }) };
  const { code, stderr } = await runProgram(program, args, { cwd: moduleDir, env }).catch((error: unknown) => {
    throw new ToolsError(`${spec.name}: starting go failed: ${messageWithCause(error)}`);
  });
  if (code === 0) return;
  if (/ENOSPC|no space left on device/i.test(stderr))
    throw new ToolsError(
      `${spec.name}: the disk is full. The first build of all tools needs about 8 GB in Go's ` +
        `caches (go env GOCACHE GOMODCACHE) and 1 GB in the folder of ${output}. Free some space and try again`,
    );
  const reason = stderr.replaceAll(/^go: downloading .*\n/gm, '').trimEnd();
  throw new ToolsError(`${spec.name}: the build failed (go ${args.join(' ')}, in ${moduleDir}):\n${reason}`);
}

function buildFlags({ ldflags }: GoRecipe): string[] {
  // Inlining and debug information cost much of the compile time. The standard library keeps its inlining, because the
  // programs spend most of their time there. -s -w omits the symbol tables, a third of the size.
  const compiler = ['-gcflags=all=-l -dwarf=false', '-gcflags=std=-dwarf=false'];
  return ['-trimpath', '-mod=readonly', ...compiler, '-ldflags', `-s -w ${ldflags}`.trim()];
}

/**
 * Overrides the user's Go settings that would change the result: flags, workspace, cross compilation and cgo. Keeps the
 * proxy and cache settings. GOTOOLCHAIN=local prevents Go from downloading another Go.
 */
function goEnv(program: string): NodeJS.ProcessEnv {
  // Most packages are compiled before the limit is reached, so the compiler never collects garbage for them.
  const env: NodeJS.ProcessEnv = { GOGC: 'off', GOMEMLIMIT: '1500MiB', ...process.env };
  delete env['GOOS'];
  delete env['GOARCH'];
  if (program !== 'go') delete env['GOROOT'];
  // With an empty GOFLAGS, Go uses the value set by `go env -w`. So set a harmless flag.
  return { ...env, GOFLAGS: '-buildvcs=false', GOTOOLCHAIN: 'local', GOWORK: 'off', CGO_ENABLED: '0' };
}
