import { unreachableNodeSubject } from '@prox-ops/operations/node/unlessDown';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { talosAccess } from '../../engine/access/access';
import { clusterPorts } from '../../engine/access/ports';
import { replaceCas } from '../../engine/repairs/repairs';
import { decryptedOutputs, forgetOutputs } from '../../engine/access/stackSecrets';
import { readTalosconfig } from '../../features/power/access';
import { manualStartNotice } from '../../features/power/cluster';
import { notRevoked, readRotation, replacedParts } from '../../features/secrets/accept';
import { mustBeSame } from '../../features/secrets/copy';
import { formerCas } from '../../features/secrets/held';
import { newCredentials } from '../../features/secrets/newCredentials';
import { awaitPublishedCa } from '../../features/secrets/publishedCa';
import { appliedConfiguration } from '../../plan/machines/compare';
import { ExitCode } from '../../run/exit';
import { confirmed } from '../ask';
import { inSession } from '../inSession';
import type { RunLog } from '../../run/runLog';
import { openWithConfig, type RunOptions } from './options';
import { requireSecrets } from './secrets';

/** The API servers and controller managers restart after a rotation. */
const API_RESTART = 180_000;

/** `prox-ops secrets accept`: lets the state take the CAs that `talosctl rotate-ca` has made. Changes no machine. */
export async function secretsAcceptCommand(options: RunOptions & { talosconfig?: string }): Promise<ExitCode> {
  const { project, stack, view, config } = await openWithConfig(options);
  const [{ bundle: held }, state] = await Promise.all([requireSecrets(stack), view.state()]);
  const { name: cluster } = config.cluster;
  const file = options.talosconfig;
  const talos = clusterPorts(stack).talos(file ? readTalosconfig(file, cluster, false) : await talosAccess(stack));
  return inSession({ project, stack, command: 'secrets accept', options }, async ({ log, signal, aside }) => {
    const nodes = state
      .builtNodes()
      .filter(({ name }) => !config.rollout.acceptMissing.includes(unreachableNodeSubject(name)));
    const applied = (node: string): string | undefined => appliedConfiguration(state, node);
    const { bundle, names } = await readRotation({ talos, nodes, held, applied });
    const advise = (rotated: string[]): void =>
      adviseAfter(rotated, state.builtNodes(), config.talos.importSecrets, log);
    const note = formerCas(project);
    const former = (await note.read()) ?? [];
    if (names.length === 0) {
      // The run that has accepted them may have been killed before it said what follows.
      const last = former.at(-1);
      if (last !== undefined) advise(last === held.certs.k8s.crt ? ['Talos'] : ['Kubernetes']);
      return { done: 'There is nothing to accept, because the state has these CAs.' };
    }
    const controlPlanes = nodes.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
    log.progress('testing new credentials with Talos and Kubernetes');
    const renewed = await newCredentials(stack, bundle, controlPlanes, API_RESTART, signal);
    const question = `Let the state of ${cluster} accept the new CA for ${named(names)}?`;
    if (!(await aside(() => confirmed(question, 'yes', options.yes)))) return ExitCode.interrupted;
    // Before the state changes, so that a run which is killed meanwhile waits again.
    if (names.includes('Kubernetes')) {
      log.progress('waiting until Kubernetes gives the new CA to new pods');
      const { kubernetes, clock } = clusterPorts(stack);
      const waiting = { clock, signal, timeout: API_RESTART };
      const warning = await awaitPublishedCa(kubernetes(renewed.kubeconfig, 0), bundle.certs.k8s.crt, waiting);
      if (warning !== undefined) log.notice('secrets', warning);
    }
    // First, because the state forgets it.
    await note.write([...new Set([...former, held.certs.k8s.crt])]);
    const outputs = await decryptedOutputs(stack);
    const old = { talosconfig: String(outputs.talosconfig), kubeconfig: String(outputs.kubeconfig) };
    await replaceCas(stack, replacedParts(held, bundle), [old, renewed], { report: log.progress, signal });
    log.noteChange();
    forgetOutputs(stack);
    mustBeSame("the stack's state", (await requireSecrets(stack)).bundle, bundle);
    advise(names);
    return { done: `The state has the new CA for ${named(names)}. No machine was changed.` };
  });
}

function adviseAfter(names: string[], nodes: NodeTarget[], importSecrets: string | undefined, log: RunLog): void {
  log.notice('secrets', notRevoked(names));
  log.notice('secrets', `Update your copies: ${proxOps('kubeconfig --merge')} && ${proxOps('talosconfig --merge')}`);
  // A restart of only the pods is not enough: kube-proxy 1.33 keeps the rules that its predecessor has emptied.
  // A drain may never end, because a pod that moves to a node with the old kube-proxy may not reach the API.
  if (names.includes('Kubernetes'))
    log.notice(
      'secrets',
      [
        'Running pods still trust the old CA, so Services and DNS may fail until every node has restarted.',
        manualStartNotice(nodes) ?? [],
        `Restart the whole cluster, which stops your applications for some minutes: ${proxOps('shutdown')} && ${proxOps('start')}`,
      ]
        .flat()
        .join(' '),
    );
  log.notice(
    'backup',
    `Earlier archives and exported secrets have the old keys. Save a new one now: ${proxOps('backup FILE')}`,
  );
  if (importSecrets !== undefined)
    log.notice(
      'secrets',
      `${importSecrets} has the old keys, too. To get its successor: ${proxOps('secrets export FILE')}`,
    );
}
