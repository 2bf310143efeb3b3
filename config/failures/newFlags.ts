import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { hasFamily } from '@prox-ops/operations/talosForm/places';
import { mapping } from '../reading/values';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

const MASK = 'node-cidr-mask-size';

/** Flags of the control plane that worked up to Talos 1.13, and collide with those that Talos 1.14 sets. */
export function* collidingFlags({ node, documents, setting, placeOf }: PatchedMachine): Generator<Problem> {
  const { talos } = node.release;
  if (node.role !== 'controlplane' || !readsNewForm(talos)) return;
  const failure = (section: string, flag: string, component: string, why: string, remedy: string): Problem =>
    new Problem(
      placeOf(`"${flag}"`, section),
      `flags that ${component} can have with Talos ${talos}`,
      `flag --${flag}`,
      (nodes) => `${component} would not start on ${nodes} with Talos ${talos}, because ${why}.`,
      { certain: 'always', remedy },
    );

  const hasAuthentication = documents.some(({ kind }) => /^Kube(APIServer|Authentication)Config$/.test(String(kind)));
  const denied = {
    'tls-min-version': 'Remove it. The API server then accepts only TLS 1.3.',
    ...(hasAuthentication && {
      'authentication-config': 'Move the content of its file to a KubeAuthenticationConfig.',
    }),
  };
  for (const [flag, remedy] of Object.entries(denied))
    if (flag in mapping(setting('cluster.apiServer.extraArgs')))
      yield failure('cluster.apiServer', flag, 'kube-apiserver', `Talos denies the flag --${flag}`, remedy);

  const flags = mapping(setting('cluster.controllerManager.extraArgs'));
  // Only the controller that gives nodes their pod subnets reads the masks.
  const allocates =
    setting('machine.controlPlane.controllerManager.disabled') !== true &&
    String(flags['allocate-node-cidrs']) !== 'false' &&
    !/(^|,)-node-?ipam/.test(String(flags['controllers']));
  if (!allocates || !(MASK in flags)) return;
  const ofFamily = `${MASK}-ipv${hasFamily(setting('cluster.network.podSubnets'), 4) ? 4 : 6}`;
  const why = `Talos sets --${ofFamily}, which is refused next to the flag --${MASK}`;
  const remedy = `Rename the flag to ${ofFamily}, and keep its value.`;
  yield failure('cluster.controllerManager', MASK, 'kube-controller-manager', why, remedy);
}
