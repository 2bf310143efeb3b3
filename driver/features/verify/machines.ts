import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { type Check, symptom, verdict } from '@prox-ops/operations/cluster/check';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted, named } from '@prox-ops/operations/runtime/words';
import type { ComparedChecks } from '@prox-ops/operations/verify/verify';
import { once } from 'es-toolkit/function/once';
import { mapValues } from 'es-toolkit/object/mapValues';
import { variantExtensions } from '../../../config/nodes/variants';
import { type NodePlan, planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { Comparison as Whole } from '../../plan/drift/compare';
import { editLines, unreadText } from '../../plan/drift/differenceText';
import { liveSchematic, type Sides } from '../../plan/drift/sides';

type Comparison = Pick<Whole, 'edits' | 'manualChanges' | 'sides' | 'unread'>;

/** A check that shows a part of the comparison. */
interface Part extends Pick<Check, 'id' | 'describe' | 'how'> {
  expected: string;
  /** What it reports if nothing differs. */
  good: string;
  has: (difference: NodeDifference) => boolean;
  /** The nodes about which the comparison lacks the facts for this part. */
  unknown: (comparison: Comparison) => string[];
}

/** What `status` shows, as checks. @param compare is called once. */
export function comparedChecks(
  config: StackConfig,
  compare: () => Promise<Comparison>,
): ComparedChecks & { stackFile: Check } {
  const compared = once(compare);
  const check = ({ expected, good, has, unknown, ...about }: Part): Check => ({
    ...about,
    run: async () => {
      const comparison = await compared();
      return verdict([...problemsOf(comparison, has), ...notCompared(unknown(comparison), comparison)], expected, good);
    },
  });
  return mapValues(partsOf(config), check);
}

function problemsOf({ edits, manualChanges }: Comparison, has: Part['has']): Finding[] {
  return [
    ...editLines(edits.filter(has)).map((line) => symptom(line, `${line}. To apply that: ${proxOps('roll')}`)),
    ...manualChanges
      .filter(({ difference }) => has(difference))
      .map((change) => ({
        ...change,
        object: `${change.node}: ${change.object}`,
        found: `${change.node}: ${change.object}`,
      })),
  ];
}

function notCompared(nodes: string[], { unread }: Comparison): Finding[] {
  if (nodes.length === 0) return [];
  const message = nodes.every((name) => unread.includes(name))
    ? unreadText(nodes)
    : `${named(nodes)} could not be compared with the stack file. To see why: ${proxOps('status')}`;
  return [symptom(`not compared: ${nodes.join(', ')}`, message)];
}

/** No difference is found on a node that has not joined, that a run has out of service, or that did not answer. */
function unknownAmong(nodes: NodePlan[], isRead: (sides: Sides) => boolean): Part['unknown'] {
  return ({ sides }) =>
    nodes.flatMap(({ name }) => {
      const own = sides.get(name);
      return own && !own.isOut && isRead(own) ? [] : name;
    });
}

function hasAnswered({ live }: Sides): boolean {
  return liveSchematic(live) !== undefined;
}

function partsOf(config: StackConfig): Record<keyof ComparedChecks | 'stackFile', Part> {
  const { nodes } = planCluster(config);
  const releases = new Set(nodes.map(({ release }) => `Talos ${release.talos}, kubelet ${release.kubernetes}`));
  const variants = [...new Set(nodes.map(({ variant }) => variant))];
  const extensions = new Set(variants.flatMap((variant) => variantExtensions(config, variant)));
  const contents = `${counted(variants.length, 'variant')}, ${counted(extensions.size, 'extension')}`;
  const vms = nodes.filter(({ metal }) => !metal);
  const tags = [...new Set(vms.flatMap(({ nics }) => nics.flatMap(({ vlan }) => vlan ?? [])))];
  const vlans = tags.sort((left, right) => left - right).join(', ') || 'none';
  return {
    versions: {
      id: 'versions',
      describe: 'every node runs the Talos and Kubernetes releases of the stack file',
      how: 'Kubernetes: osImage and kubeletVersion of every Node',
      expected: 'the releases of the stack file',
      good: `${counted(nodes.length, 'node')}: ${[...releases].join('; ')}`,
      has: ({ of, found, wanted }) => of === 'release' && found !== wanted,
      // A Node keeps its versions while its machine is down.
      unknown: unknownAmong(nodes, (sides) => hasAnswered(sides) && sides.live.kubelet !== undefined),
    },
    images: {
      id: 'images',
      describe: 'every node runs the schematic and the extensions of its variant',
      how: 'talosctl get extensionstatuses on every node, compared with the schematic in the state',
      expected: 'the schematic and extensions of the stack file',
      good: `${contents} on ${counted(nodes.length, 'node')}`,
      has: ({ of }) => of === 'image',
      unknown: unknownAmong(nodes, hasAnswered),
    },
    vlans: {
      id: 'vlans',
      describe: "every VM's NICs are on the bridges and VLANs of the stack file",
      how: 'Proxmox: netN of every VM',
      expected: 'bridges and VLANs of the stack file',
      good: `VLANs ${vlans} on ${counted(vms.length, 'VM')}`,
      has: ({ of, setting }) => of === 'hardware' && /^net\d/.test(setting),
      unknown: unknownAmong(vms, ({ live }) => live.options !== undefined),
    },
    stackFile: {
      id: 'stack-file',
      describe: 'every node has the release, machine configuration, host and hardware of the stack file, and runs',
      how: 'the stack file, the state, the machines and their VMs',
      expected: 'no difference',
      good: `${counted(nodes.length, 'node')} as in the stack file`,
      has: () => true,
      unknown: ({ unread }) => unread,
    },
  };
}
