import { hostname } from 'node:os';
import { type KubernetesClient, KubernetesError, KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import type { Lease } from '@prox-ops/operations/clients/kubernetesObjects';
import { STATE_LEASE_NAME } from '@prox-ops/operations/clients/permissions';
import type { Clock } from '@prox-ops/operations/runtime/contract/contract';
import { onError } from '@prox-ops/operations/runtime/errors';
import { type PollResult, until } from '@prox-ops/operations/runtime/time/waiting';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { CommandError, ExitCode } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import type { Deployment } from '../state/deployment';
import { lockOwnerState } from '../locks/owner';
import { clusterPorts } from '../access/ports';
import { StackState } from '../state/state';
import type { StateEditOptions } from './store';

/** Seconds. A write takes a few, so the holder of an older lease was killed. */
const LASTS = 120;

type Api = Pick<KubernetesClient, 'get' | 'create' | 'replace'>;

/**
 * Lets only one run at a time compare and import the state, if the cluster answers. The rollout lease cannot do that: the run
 * that repairs the state may find it held by a killed one.
 */
export async function underEditLease(
  stack: Stack,
  state: Deployment,
  options: StateEditOptions,
  write: () => Promise<void>,
): Promise<void> {
  const { kubeconfig } = new StackState(structuredClone(state)).outputs();
  if (typeof kubeconfig !== 'string') return write();
  const { clock, kubernetes } = clusterPorts(stack);
  const { leaseNamespace } = (await stackConfig(stack)).rollout;
  return underLease(kubernetes(kubeconfig, 0), leaseNamespace, { ...options, clock }, write);
}

export async function underLease(
  api: Api,
  namespace: string,
  { clock, report, signal }: StateEditOptions & { clock: Clock },
  write: () => Promise<void>,
): Promise<void> {
  const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases` as const;
  const path = `${leases}/${STATE_LEASE_NAME}` as const;
  const withHolder = (holderIdentity: string, base?: Lease): object => ({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: base?.metadata ?? { name: STATE_LEASE_NAME, namespace },
    spec: { holderIdentity, leaseDurationSeconds: LASTS },
  });
  let seen = { holder: '', since: 0 };
  const isTaken = (): boolean => isAtWork(seen.holder) && clock.elapsed() - seen.since < LASTS * 1000;
  const look = async (): Promise<PollResult<Lease | undefined>> => {
    const found = await api.get<Lease>(path);
    const holder = found?.spec?.holderIdentity ?? '';
    if (holder !== seen.holder) seen = { holder, since: clock.elapsed() };
    if (isTaken()) return { waiting: holder };
    const own = withHolder(`${hostname()} ${process.pid} ${new Date().toISOString()}`, found);
    return { done: (await (found ? api.replace(path, own) : api.create(leases, own))) as Lease };
  };
  const taken = await until<Lease | undefined>({
    clock,
    ...(signal && { signal }),
    timeout: 2 * LASTS * 1000,
    every: 1_000,
    look: () =>
      look().catch(
        onError([KubernetesError, KubernetesUnreachable], (error): PollResult<undefined> => {
          const isRefused = error instanceof KubernetesError;
          // A failed request does not show that the run which was seen writing has finished.
          if (isTaken() || (isRefused && error.status === 409)) return { waiting: seen.holder };
          if (isRefused) report(`writing the state without the lease ${STATE_LEASE_NAME}: ${error.message}`);
          return { done: undefined };
        }),
      ),
    onWaiting: () => report('waiting for another run to write the state'),
    onTimeout: () => {
      const message = withNext(
        'Other runs keep writing the state, so this one has not.',
        'run the same command again',
        ' ',
      );
      throw new CommandError(message, ExitCode.held);
    },
  });
  try {
    await write();
  } finally {
    // Otherwise it expires.
    if (taken) await api.replace(path, withHolder('', taken)).catch(() => undefined);
  }
}

function isAtWork(holder: string): boolean {
  const [host = '', pid, since = ''] = holder.split(' ');
  return holder !== '' && lockOwnerState({ host, pid: Number(pid), since: new Date(since) }) !== 'gone';
}
