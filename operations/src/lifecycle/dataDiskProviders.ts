import type { LifecycleDiff } from './diff.js';
import { type ProxmoxAccess } from '../vm/vmGuard.js';
import { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { withoutTrace } from './providers.js';
import { type Environment, nodeInRun, isPlanOnly } from '../runtime/contract/runContext.js';
import { realClock } from '../runtime/time/clock.js';
import { type Processes, realProcesses } from '../runtime/processes/processes.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { MEMORY_OF_PROCESS, type UpdateMemory } from './updateMemory.js';
import type { DataDiskOrder } from '../dataDisk/holder.js';
import { provideDataDisk, type RecordedOwner, type VmChange } from '../dataDisk/provide.js';
import { growDataDisk } from '../dataDisk/grow.js';
import { keyOf, type Slots } from '../clients/diskSlots.js';

/** Inputs of the resource for a node's data disk. */
export interface DataDiskInputs {
  order: DataDiskOrder;
  proxmox: ProxmoxAccess;
  /** Always empty as an input: a preview then shows a VM without the path. The output is empty if the VM owns the disk. */
  volume: string;
}

export interface DataDiskSizeInputs extends Slots {
  node: string;
  vmId: number;
  host: string;
  /** GiB. */
  size: number;
  proxmox: ProxmoxAccess;
  /** Output of the VM: a new VM may have a new disk. */
  vm: string;
}

type Ending = Pick<Processes, 'endWithEngine'>;

/** No method of it deletes a disk. A disk without a node is removed manually, see `prox-ops orphans`. */
export function dataDiskProvider(
  env: Environment = process.env,
  processes: Ending = realProcesses,
  memory: UpdateMemory = MEMORY_OF_PROCESS,
) {
  /** An order without a description leaves the disk with its VM. */
  const noteOrder = ({ node, host, description }: DataDiskOrder): void => {
    if (description !== '') memory.dataDiskHosts.set(node, host);
  };
  const isReplaced = ({ node }: DataDiskOrder): boolean => nodeInRun(node, env).change?.action === 'replace';
  const changeOfVm = (order: DataDiskOrder): VmChange => {
    const { node, description } = order;
    // A VM that is upgraded in place gets its new description without a replacement.
    if (description === '' || nodeInRun(node, env).change?.action === 'upgrade') return { is: 'kept' };
    return isReplaced(order) ? { is: 'replaced' } : { is: 'replacedIfDifferent', description };
  };
  const provide = async (inputs: DataDiskInputs, recorded: RecordedOwner): Promise<DataDiskInputs> => {
    processes.endWithEngine();
    const { order } = inputs;
    noteOrder(order);
    const owner = await withoutTrace(() => provideDataDisk(writer(inputs), order, changeOfVm(order), recorded));
    return { ...inputs, volume: owner.is === 'holder' ? owner.volume : '' };
  };
  return {
    create: async (inputs: DataDiskInputs) => ({
      id: inputs.order.node,
      outs: await provide(inputs, { is: 'unrecorded' }),
    }),
    /**
     * Only another host may need another disk, and only a replacement gives the disk of a VM to a holder. Any other change
     * would make the disk's path unknown in a preview.
     */
    diff: (_id: string, olds: DataDiskInputs, news: DataDiskInputs): Promise<Partial<LifecycleDiff>> => {
      processes.endWithEngine();
      noteOrder(news.order);
      // The plan of a rollout has yet to decide whether a new description means a new VM.
      const hasNewImage = !isPlanOnly(env) && !['', olds.order.description].includes(news.order.description);
      const moves = olds.volume === '' && (hasNewImage || isReplaced(news.order));
      // Its VM is on that host already, with this disk. A run records that before its update.
      const isMigrated = isPlanOnly(env) && nodeInRun(news.order.node, env).found?.migrated?.host === news.order.host;
      return Promise.resolve({ changes: moves || (olds.order.host !== news.order.host && !isMigrated) });
    },
    update: async (_id: string, olds: DataDiskInputs, news: DataDiskInputs) => ({
      outs: await provide(news, olds.volume === '' ? { is: 'vm' } : { is: 'holder', volume: olds.volume }),
    }),
    delete: () => Promise.resolve(),
  };
}

/** Grows the disk. It never shrinks. */
export function dataDiskSizeProvider(processes: Ending = realProcesses) {
  const grow = async (inputs: DataDiskSizeInputs): Promise<DataDiskSizeInputs> => {
    await growDataDisk(writer(inputs), inputs);
    return inputs;
  };
  return {
    create: async (inputs: DataDiskSizeInputs) => ({ id: inputs.node, outs: await grow(inputs) }),
    diff: (_id: string, olds: DataDiskSizeInputs, news: DataDiskSizeInputs): Promise<Partial<LifecycleDiff>> => {
      processes.endWithEngine();
      return withoutTrace(() => diffSize(olds, news));
    },
    update: async (_id: string, _olds: DataDiskSizeInputs, news: DataDiskSizeInputs) => ({ outs: await grow(news) }),
    delete: () => Promise.resolve(),
  };
}

function diffSize(olds: DataDiskSizeInputs, news: DataDiskSizeInputs): Partial<LifecycleDiff> {
  if (olds.vm !== news.vm) return { changes: true, replaces: ['vm'], deleteBeforeReplace: true };
  if (news.size >= olds.size) return { changes: news.size !== olds.size };
  throw refusalsAbout('storage')('setting-permanent', {
    ...aboutNode(olds.node),
    message: `The data disk ${keyOf(news)} of ${olds.node} cannot shrink from ${olds.size} to ${news.size} GiB.`,
    remedy: `set nodes.${olds.node}.hardware.dataDisk or roles.*.dataDisk to ${olds.size} or more`,
  }).spelledOut();
}

function writer({ proxmox: { endpoint, token } }: { proxmox: ProxmoxAccess }): ProxmoxWriter {
  return new ProxmoxWriter(endpoint, token, realClock);
}
