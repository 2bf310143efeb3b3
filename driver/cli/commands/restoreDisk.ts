import type { DataDiskOrder } from '@prox-ops/operations/dataDisk/holder';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { checkRestoredDisk, giveDiskBack, type RestoredDisk } from '@prox-ops/operations/dataDisk/restoredDisk';
import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { ended, named, withNext } from '@prox-ops/operations/runtime/words';
import { plannedDrive, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { nextVm } from '../../../config/machines/vmHardware';
import { planCluster } from '../../../config/plan';
import { appliedVm } from '../../engine/vms/appliedVm';
import { plain, type StateEntry } from '../../engine/state/deployment';
import { waitForStackLock } from '../../engine/pulumi/engine';
import { DATA_DISK_TYPE } from '../../engine/state/state';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { confirmed } from '../ask';
import { inSession } from '../inSession';
import { openWithConfig, type RunOptions } from './options';
import { ownerIn } from '../../engine/state/owner';
import { proxmoxOf } from '../../engine/access/clients';
import type { StackView } from '../../engine/view';

export interface RestoreDiskOptions extends RunOptions {
  from: number;
  disk?: string;
}

/** `prox-ops restore-disk NODE --from VMID`: gives a node the data disks of a VM that Proxmox has restored. */
export async function restoreDiskCommand(node: string, options: RestoreDiskOptions): Promise<ExitCode> {
  const { project, stack, view, config } = await openWithConfig(options);
  const disks = await disksOf(view, node, options);
  const { writer: api } = await proxmoxOf(stack, config);
  const [first] = await Promise.all(disks.map((disk) => checkRestoredDisk(api, disk))).catch(refuse);
  const { from } = options;
  const question = `Give ${node} the ${disks.length === 1 ? 'disk' : 'disks'} ${named(disks.map(keyOf))} of VM ${from}? Its applications get the data of that backup.`;
  if (!(await confirmed(question, 'yes', options.yes))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'restore-disk', arguments: [node], options }, async ({ log, signal }) => {
    await waitForStackLock(stack, log.reconciled, signal);
    for (const disk of disks)
      log.progress(`${keyOf(disk)} of ${node} is the restored disk: ${await giveDiskBack(api, disk).catch(refuse)}`);
    const state = await view.state();
    // A node with another host is replaced anyway, together with the others that have lost theirs.
    const hasMoved = state.joinedNodes().some(({ name, host }) => name === node && host !== disks[0]?.host);
    const replace = proxOps(hasMoved ? 'roll' : `roll --replace ${node}`);
    const withoutVm = state.isBootstrapped() ? replace : proxOps('rebuild');
    const rest = from === first?.vm?.vmid ? `the unused disks of VM ${from}` : `VM ${from}, and never start it`;
    const next = first?.vm
      ? `Now start VM ${first.vm.vmid}. If its system disk is lost, too: ${replace}`
      : `To give ${node} a VM: ${withoutVm}`;
    const message = `If ${node} still had a disk there, that is now an unused disk of VM ${from}. When you have checked the data, remove ${rest}. ${next}`;
    log.notice(node, message);
    return ExitCode.ok;
  });
}

/** The disks that the command exchanges. @throws CommandError for a node or a disk that has none. */
export async function disksOf(
  view: StackView,
  name: string,
  { from, disk: only }: Pick<RestoreDiskOptions, 'from' | 'disk'>,
): Promise<RestoredDisk[]> {
  const config = await view.config();
  const nodes = planCluster(config).nodes.filter(({ dataDisks }) => dataDisks.length > 0);
  const node = nodes.find((one) => one.name === name);
  if (!node) {
    const others =
      nodes.length > 0 ? `These nodes have one: ${nodes.map((one) => one.name).join(', ')}.` : 'No node has one.';
    throw new CommandError(`The stack file has no node ${name} with a data disk. ${others}`);
  }
  const { vmId, host, dataDisks, vmName } = node;
  const chosen = dataDisks.filter((disk) => only === undefined || keyOf(disk) === only);
  if (chosen.length === 0)
    throw new CommandError(`--disk: expected ${dataDisks.map(keyOf).join(' or ')}, found ${only}.`);
  const state = await view.state();
  const owner = ownerIn(state);
  const entries = (state.resources() as StateEntry[]).filter(({ type }) => type === DATA_DISK_TYPE);
  const recorded = entries.map(({ outputs }) => plain(outputs) as { order: DataDiskOrder; volume: string });
  const applied = appliedVm(state, name) ?? {};
  return chosen.map((disk) => {
    const own = recorded.filter(({ order }) => order.node === name && keyOf(order) === keyOf(disk));
    const known = own.find(({ order }) => order.host === host);
    const [before] = own.map(({ order, volume }) => ({ host: order.host, recorded: volume }));
    const order = { ...disk, cluster: config.cluster.name, owner, node: name, vmId, host, description: '' };
    const described = keyOf(disk) in plannedOptions(applied) ? applied : nextVm(config, node);
    return {
      ...order,
      from,
      vmName: vmName ?? name,
      recorded: known?.volume || undefined,
      isOwnedByVm: known?.volume === '',
      drive: (volume: string) => plannedDrive(described, keyOf(disk), volume),
      ...(!known && before?.recorded && { before }),
    };
  });
}

function refuse(error: unknown): never {
  if (error instanceof Refusal) throw new Blocked(withNext(ended(error.reason), error.advice, ' '), error.findings);
  if (!(error instanceof Error) || error instanceof TypeError) throw error;
  throw new CommandError(`${ended(error.message)} No data was deleted. Fix this, and run the same command again.`);
}
