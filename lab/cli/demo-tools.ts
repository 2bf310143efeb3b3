import { join } from 'node:path';
import { messageWithCause } from '../../tools/errors.js';
import { ensureTools, printProgress, TOOL_NAMES, type ToolName, ToolsError } from '../../tools/index.js';
import { warn } from '../../tools/print.js';
import { DEMO_RELEASE } from '../inventory/project.js';
import { ensurePart } from '../real/parts/cache.js';
import { condaPrograms } from '../real/parts/packages.js';
import type { PreparationReporter } from './demo-simulation.js';

/** One release, so all of them must come from one source. */
const KUBERNETES = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'] as const;
type KubernetesTools = Record<(typeof KUBERNETES)[number], string>;

/** conda-forge's builds, which are older than the pinned release. micromamba refuses a package with another checksum. */
const PACKAGED = {
  version: 'v1.34.3',
  platform: 'linux/x64',
  checksums: {
    'kubernetes-server': '631a0431adb3dde7c9599b4dc0f8b8b2c53d2c7bb3b1dc558f66adef0024c907',
    'kubernetes-client': '1d64241b9bc5bd6513094543b98e19ce80918b9df392cee6e001aebaafadcc8e',
  },
};

export interface DemoTools {
  tools: Record<ToolName, string>;
  /** The release of the Kubernetes programs. The demo's nodes get the same one. */
  kubernetes: string;
}

/**
 * The lab's tools, with Kubernetes from conda-forge if the pinned release would have to be compiled. Only the demo may
 * do that: the tests must meet the release that prox-ops installs by default.
 */
export async function demoTools(
  reporter: PreparationReporter = { progress: printProgress(), report: warn, reportWork: warn },
  ensure = ensureTools,
  platform = `${process.platform}/${process.arch}`,
): Promise<DemoTools> {
  const { progress } = reporter;
  const found = await ensure(KUBERNETES, { progress, builds: false }).catch((error: unknown) => {
    if (!(error instanceof ToolsError)) throw error;
  });
  const packaged = !found && platform === PACKAGED.platform && (await packagedKubernetes(reporter));
  const kubernetes = found ?? (packaged || undefined);
  // In one call, which says what all of its builds will cost.
  const names = TOOL_NAMES.filter((name) => !(kubernetes && name in kubernetes));
  const tools = { ...(await ensure(names, { progress })), ...kubernetes };
  return { tools, kubernetes: packaged ? PACKAGED.version : DEMO_RELEASE.kubernetes };
}

/** @returns undefined, after it has reported why, when the packages cannot be installed. */
async function packagedKubernetes({ report, reportWork }: PreparationReporter): Promise<KubernetesTools | undefined> {
  const { version, checksums } = PACKAGED;
  const packages = Object.entries(checksums).map(([name, sum]) => `${name}==${version.slice(1)}[sha256=${sum}]`);
  const programs = KUBERNETES.map((name) => `bin/${name}`);
  try {
    const folder = await ensurePart(condaPrograms(`kubernetes-${version}`, packages, programs), reportWork);
    report(`The demo runs Kubernetes ${version} from conda-forge, because ${DEMO_RELEASE.kubernetes} needs compiling.`);
    return Object.fromEntries(KUBERNETES.map((name) => [name, join(folder, name)])) as KubernetesTools;
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).syscall === 'spawn micromamba';
    report(
      missing
        ? 'Kubernetes will be compiled, which takes minutes. With micromamba on PATH, the demo gets it from conda-forge.'
        : `Kubernetes will be compiled, because its packages from conda-forge were not installed: ${messageWithCause(error)}`,
    );
    return undefined;
  }
}
