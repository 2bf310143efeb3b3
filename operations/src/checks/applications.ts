import type { Kubernetes } from '../clients/kubernetes.js';
import { namespacedName, type KubeObject } from '../clients/kubernetesObjects.js';
import { skipped, symptom, verdict, type Check } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { fluxProblems } from '../systems/flux/index.js';

type Application = KubeObject<
  { syncPolicy?: { automated?: { enabled?: boolean } } },
  { sync?: { status?: string }; health?: { status?: string } }
>;

/** The names of each tool's pods. `prox-ops:bootstrap` may have installed it, which the stack file does not show. */
const PODS = { flux: /^(flux-operator|kustomize-controller)$/, argocd: /^argocd-application-controller$/ };
type Tool = keyof typeof PODS;

/**
 * Before a GitOps tool has read its repository, an empty cluster would pass every other check.
 * @param installed the tool of the stack file.
 */
export function applicationsCheck(installed: Tool | undefined): Check {
  return {
    id: 'repository',
    describe: 'Flux has begun to install the repository, and Argo CD has installed it',
    how: 'Kubernetes: Kustomizations, HelmReleases and Applications',
    run: async ({ session: { kubernetes }, view, clock }) => {
      const pods = await view.pods();
      const names = pods.map(({ metadata: { labels = {} } }) => labels['app.kubernetes.io/name'] ?? labels['app']);
      const runs = (tool: Tool): boolean => installed === tool || names.some((name = '') => PODS[tool].test(name));
      if (!runs('flux') && !runs('argocd')) return skipped('no Flux and no Argo CD');
      const awaitsFlux = runs('flux') && (await fluxProblems(view, clock.now())).count === 0;
      const problems = [
        ...(awaitsFlux ? ['Flux has no Kustomization yet'] : []),
        ...(runs('argocd') ? await argoProblems(kubernetes) : []),
      ];
      return verdict(problems, 'the applications of the repository', 'the applications have arrived');
    },
  };
}

/** How many applications Argo CD has installed so far. */
export async function installedByArgo(kubernetes: Kubernetes): Promise<number> {
  return (await applicationsIn(kubernetes)).filter(isInstalled).length;
}

async function argoProblems(kubernetes: Kubernetes): Promise<(string | Finding)[]> {
  const all = await applicationsIn(kubernetes);
  if (all.length === 0) return ['Argo CD has no Application yet'];
  return all
    .filter((application) => isAutomatic(application) && !isInstalled(application))
    .map((application) => {
      const { sync, health } = application.status ?? {};
      const state = `${sync?.status ?? 'not synced'}, ${health?.status ?? 'health unknown'}`;
      const name = namespacedName(application);
      return symptom(`Application ${name}: ${state}`, `Argo CD has not installed ${name} yet (${state}).`);
    });
}

async function applicationsIn(kubernetes: Kubernetes): Promise<Application[]> {
  return (await kubernetes.list<Application>('/apis/argoproj.io/v1alpha1/applications')) ?? [];
}

/** Only a person starts the sync of the others. */
function isAutomatic({ spec }: Application): boolean {
  const { automated } = spec?.syncPolicy ?? {};
  return automated !== undefined && automated.enabled !== false;
}

function isInstalled({ status }: Application): boolean {
  return status?.sync?.status === 'Synced' && ['Healthy', 'Suspended'].includes(status.health?.status ?? '');
}
