import { named } from '@prox-ops/operations/runtime/words';
import { withoutDecrypted } from '../reading/sops';
import { flagsOf, pairsIn } from './kubernetesOptions';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

const SECTION = 'cluster.apiServer';

/** Feature gates with which the API server never gets ready unless it serves this version of an API, by minor release. */
const NEEDED_APIS: Record<string, { group: string; versions: Record<number, string> }> = {
  MutatingAdmissionPolicy: {
    group: 'admissionregistration.k8s.io',
    versions: { 32: 'v1alpha1', 33: 'v1alpha1', 34: 'v1beta1', 35: 'v1beta1' },
  },
};

/** As Go reads them. In runtime-config, a key without a value is on. */
const [ON, OFF] = [/^(1|t|T|true|True|TRUE|)$/, /^(0|f|F|false|False|FALSE)$/];

/**
 * Checks the value of runtime-config for each release that will run with it. A rollout changes the settings before the release.
 * @param running Kubernetes of the nodes that have joined, by their names.
 */
export function runtimeConfigRule(running: Record<string, string>): (machine: PatchedMachine) => Problem[] {
  return (machine) => {
    const { node, placeOf } = machine;
    if (node.role !== 'controlplane') return [];
    const flags = flagsOf(SECTION, machine);
    const [gates, apis] = [pairsIn(flags.get('feature-gates')), pairsIn(flags.get('runtime-config'))];
    const releases = [...new Set([running[node.name] ?? node.release.kubernetes, node.release.kubernetes])];
    const failure = (expected: string, found: string, why: string, remedy: string): Problem =>
      new Problem(
        placeOf(flags.has('runtime-config') ? 'runtime-config' : 'feature-gates', SECTION),
        expected,
        found,
        (nodes) => `The API server on ${nodes} would never get ready, because ${why}.`,
        { certain: 'always', remedy },
      );
    const invalid = [...apis].flatMap(([api, value]) => (isTruthValue(api, value) ? [] : withoutDecrypted(api)));
    if (invalid.length > 0) {
      const why = `runtime-config sets ${named(invalid)} to neither true nor false`;
      return [failure('true or false in runtime-config', 'another value', why, 'Correct it.')];
    }
    return Object.entries(NEEDED_APIS).flatMap(([gate, { group, versions }]) => {
      if (!ON.test(gates.get(gate) ?? 'false')) return [];
      const needed = releases.flatMap((release) => {
        const version = versions[Number(release.split('.')[1])];
        return version === undefined ? [] : { release, api: `${group}/${version}` };
      });
      const missing = needed.find(({ api }) => !isServed(api, apis));
      if (!missing) return [];
      const all = [...new Set(needed.map(({ api }) => `${api}=true`))];
      const why = `the feature gate ${gate} needs ${missing.api} in Kubernetes ${missing.release}, which runtime-config does not turn on`;
      const remedy = `Add ${missing.api}=true to runtime-config. During an upgrade, it needs the versions of both releases.`;
      return [failure(`${all.join()} in runtime-config`, `no ${missing.api}`, why, remedy)];
    });
  };
}

/** The keys for many APIs at once take only the two words. */
function isTruthValue(api: string, value: string): boolean {
  return /^api\/(all|ga|beta|alpha)$/.test(api) ? /^(true|false)$/.test(value) : ON.test(value) || OFF.test(value);
}

/** The most specific key wins. */
function isServed(api: string, apis: Map<string, string>): boolean {
  const ofResources = [...apis].filter(([key]) => key.startsWith(`${api}/`)).map(([, value]) => value);
  const value = apis.get(api) ?? apis.get(api.includes('alpha') ? 'api/alpha' : 'api/beta') ?? apis.get('api/all');
  return [value ?? 'false', ...ofResources].some((one) => ON.test(one));
}
