import type { Node } from '../clients/kubernetesObjects.js';
import { subjectOn } from '../workloads/accepted.js';
import { claimableOn, readSlices } from '../workloads/resourceSlices.js';
import { isChecked, skipped, verdict, type Check, symptom } from '../cluster/check.js';
import { counted } from '../runtime/words.js';

const RESOURCE = 'nvidia.com/gpu';
const DRA_DRIVER = 'gpu.nvidia.com';
/** Labels that NVIDIA's feature discovery or a person has set. Any of them means that the machine has a GPU. */
const LABELS = ['nvidia.com/gpu.present', 'feature.node.kubernetes.io/pci-10de.present', 'nvidia.com/gpu'];

export const gpuCheck: Check = {
  id: 'gpu',
  describe: 'the GPUs of every node are allocatable',
  how: 'Kubernetes: nvidia.com/gpu in capacity and allocatable of every Node',
  excusable: true,
  run: async (ctx) => {
    const all = await ctx.view.nodes();
    const nodes = all.filter((node) => hasGpu(node) && isChecked(ctx, node.metadata.name));
    if (nodes.length === 0) return skipped('no node with a GPU');
    const slices = await readSlices(ctx.session.kubernetes);
    const problems = nodes.flatMap(({ metadata, status }) => {
      // The DRA driver replaces the device plugin.
      if (DRA_DRIVER in claimableOn(metadata.name, slices)) return [];
      const offered = Number(status?.allocatable?.[RESOURCE] ?? 0);
      const built = Math.max(1, Number(status?.capacity?.[RESOURCE] ?? 0));
      const text = `${metadata.name}: ${offered} of ${built} GPUs allocatable`;
      const message = `Pods can use only ${offered} of ${counted(built, 'GPU')} on ${metadata.name}.`;
      return offered < built
        ? [
            symptom(text, {
              message,
              object: metadata.name,
              node: metadata.name,
              acceptedAs: subjectOn(metadata.name, RESOURCE),
            }),
          ]
        : [];
    });
    return verdict(problems, 'all GPUs allocatable', `${counted(nodes.length, 'node')} with GPUs`);
  },
};

function hasGpu({ metadata, status }: Node): boolean {
  return Number(status?.capacity?.[RESOURCE] ?? 0) > 0 || LABELS.some((label) => metadata.labels?.[label] === 'true');
}
