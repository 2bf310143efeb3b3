import { type EtcdView, isHealthy, readEtcd } from '../cluster/etcdView.js';
import { handOverApi } from '../node/apiServer.js';
import { messageOf, onError } from '../runtime/errors.js';
import { refusalsAbout, Refusal } from '../runtime/findings/refusal.js';
import type { Step } from '../step/step.js';
import { takeEtcdSnapshot } from './snapshot.js';

const refusal = refusalsAbout('etcd');

/*
 * An API server or an etcd member with another release or other flags may write what the earlier one cannot read. Then only
 * a snapshot leads back. So whatever stops, restarts or adds one saves etcd first, with any method.
 */

interface Saving {
  /** The change is a way back or a cure. A snapshot that cannot be saved must not keep the node broken. */
  isRecovery?: boolean;
}

/**
 * Call before the node's API server or etcd member stops, for whatever reason: saves etcd, and moves the VIP.
 * @param timeout seconds for the other API servers to be ready. @throws Refusal.
 */
export async function saveAndHandOver(
  step: Step,
  view: EtcdView,
  { timeout, ...saving }: Saving & { timeout?: number } = {},
): Promise<void> {
  await save(step, view, saving);
  await handOverApi(step, view, timeout === undefined ? {} : { timeout });
}

/** For a control plane that serves nothing now: it is new or broken. @throws Refusal, but not for a recovery. */
export async function saveIfEtcdAnswers(step: Step, saving: Saving = {}): Promise<void> {
  if (step.node.role !== 'controlplane') return;
  const view = await readEtcd(step.session.talos, step.inputs.access.controlPlanes).catch(
    onError([Refusal], (error) => reportNone(step, error)),
  );
  if (view) await save(step, view, saving);
}

/** Prefers a healthy member of another node, which is not about to stop. */
async function save(step: Step, view: EtcdView, { isRecovery = false }: Saving): Promise<void> {
  const healthy = view.members.filter((member) => isHealthy(view, member)).flatMap(({ id }) => view.live.get(id) ?? []);
  const others = healthy.filter(({ address }) => address !== step.node.address);
  const [source] = [...others, ...healthy, ...view.live.values()];
  try {
    if (!source)
      throw refusal('etcd-snapshot-failed', {
        object: 'etcd snapshot',
        message: 'No etcd snapshot can be taken, because no member answers.',
      });
    step.report(`snapshot verified: ${await takeEtcdSnapshot(step, source.address)}`);
  } catch (error) {
    if (!isRecovery) throw error;
    reportNone(step, error);
  }
}

function reportNone({ report }: Step, error: unknown): undefined {
  report(`continuing without an etcd snapshot. ${error instanceof Refusal ? error.reason : messageOf(error)}`);
}
