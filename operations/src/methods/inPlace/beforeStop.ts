import { etcdCanSpare } from '../../etcd/etcd.js';
import { assertDrained } from '../../lifecycle/checkBeforeDelete.js';
import { readNode } from '../../node/cordon.js';
import type { Step } from '../../step/step.js';
import { waitUntilDispensable } from '../../storageSteps/keptStorage.js';
import { isRecordedAsSafe } from '../../dataDisk/custody.js';

/** The drain and the evacuation may have taken long. @throws Refusal if the cluster needs the node by now. */
export async function checkBeforeStop(step: Step): Promise<void> {
  const node = await readNode(step);
  if (node) await assertDrained(step, node);
  if (step.ctx.host !== undefined || isRecordedAsSafe(step.node)) await waitUntilDispensable(step, true);
  await etcdCanSpare(step);
}
