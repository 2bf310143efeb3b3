import { answerText, type Linstor } from '../client/client.js';
import { fenced } from '../../../lease/rolloutLease.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import { ended, named } from '../../../runtime/words.js';
import { refusalsAbout } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { expectWithin, type Step } from '../../../step/step.js';
import { diskfulOn, lastCopies } from '../rules.js';
import { callController, guardedLinstor, LINSTOR_POLL } from '../controller.js';

const refusal = refusalsAbout('storage');

/** Seconds for LINSTOR to notice that a satellite is gone. */
const SATELLITE_GONE = 120;

/** @param refuse throws when the node has a replica that must not be lost. */
export async function forgetSatellite(
  step: Step,
  refuse: (step: Step, linstor: Linstor) => Promise<void> = refuseReplicas,
): Promise<void> {
  const linstor = guardedLinstor(step);
  if (!linstor) return;
  const node = await callController(step, () => linstor.node(step.node.name));
  if (!node) return;
  await refuse(step, linstor);
  await waitUntilSatelliteOffline(step, linstor);
  const entries = await fenced(step, () => linstor.lose(step.node.name));
  const left = await callController(step, () => linstor.node(step.node.name));
  if (left)
    throw refusal('step-failed', {
      ...aboutNode(step.node.name),
      message: `LINSTOR did not remove the node ${step.node.name}: ${ended(answerText(entries))}`,
    });
  step.report('LINSTOR node removed');
}

/** `linstor node lost` removes a node with all its replicas, even last copies, and does not warn. */
export async function refuseReplicas(step: Step, linstor: Linstor): Promise<void> {
  const resources = await callController(step, () => linstor.resources());
  const held = diskfulOn(resources, step.node.name);
  if (held.length === 0) return;
  const message = `The LINSTOR node ${step.node.name} still has a replica of ${named(held.map(({ name }) => name))}.`;
  const fix = `check that other nodes have enough replicas, then run: linstor node lost ${step.node.name}`;
  throw refusal('linstor-still-in-use', { ...aboutNode(step.node.name), message, remedy: { fix, next: 'retry' } });
}

/** The same for an orphan, whose replicas may be lost if other nodes have their data. */
export async function refuseLastCopies(step: Step, linstor: Linstor): Promise<void> {
  const [nodes, resources] = await callController(step, () => Promise.all([linstor.nodes(), linstor.resources()]));
  const last = lastCopies(nodes, resources, step.node.name);
  if (last.length === 0) return;
  throw refusal('last-copy', {
    ...aboutNode(step.node.name),
    message: `The LINSTOR node ${step.node.name} has the only UpToDate copy of ${named(last)}.`,
    remedy: 'bring its machine back, or restore these volumes from a backup before you remove the node',
  });
}

async function waitUntilSatelliteOffline(step: Step, linstor: Linstor): Promise<void> {
  const look = async (): Promise<PollResult<void>> => {
    const node = await linstor.node(step.node.name);
    return node?.connection_status === 'ONLINE'
      ? { waiting: 'LINSTOR still shows its satellite as ONLINE' }
      : { done: undefined };
  };
  const failure = `The satellite of the deleted ${step.node.metal ? 'Kubernetes node' : 'VM'} did not go offline`;
  await expectWithin(step, { failure, timeout: SATELLITE_GONE, every: LINSTOR_POLL, look });
}
