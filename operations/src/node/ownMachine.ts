import { holds, type Node, talosAddress } from '../clients/kubernetesObjects.js';
import { isUuidOf, type MachineIdentifier, type NodeMachine } from '../clients/ownMachine.js';
import { TalosError } from '../clients/talos.js';
import {
  forgetProof,
  NotAtItsAddress,
  proveMachine,
  type TalosWrite,
  type WriteTarget,
} from '../clients/talosWrites.js';
import { realClock } from '../runtime/time/clock.js';
import type { Clock, NodeTarget } from '../runtime/contract/contract.js';
import { onError } from '../runtime/errors.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { until } from '../runtime/time/waiting.js';
import { refusalsAbout, Refusal, advised } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { Step } from '../step/step.js';
import { readNode } from './cordon.js';
import { deletesVm } from '../runtime/contract/nodeChange.js';

const refusal = refusalsAbout('node');

/* The moments at which a machine proves who it is, ahead of the write that needs it. */

/** Milliseconds. */
const LOOK_EVERY = 2_000;

/** Where a step's writes go. @param fence `fenced`, or another check of the lease. */
export function ownMachine(
  step: Step,
  fence: (step: Step, send: () => Promise<void>) => Promise<void>,
  node: NodeMachine = step.node,
): WriteTarget<Exclude<TalosWrite, 'recoverEtcd'>> {
  return { talos: step.session.talos, node, fence: (send) => fence(step, send) };
}

/** Waits until the machine at the node's address has proven that it is the node's. @param onNoAnswer gets the last error. */
function awaitProof(
  talos: MachineIdentifier,
  node: NodeMachine,
  { seconds, clock, onNoAnswer }: { seconds: number; clock: Clock; onNoAnswer: (why: string) => Error },
): Promise<void> {
  const notYet = onError([TalosError], ({ message }) => ({ waiting: message }));
  return until<void>({
    clock,
    timeout: seconds * 1000,
    every: LOOK_EVERY,
    look: () => proveMachine(talos, node).then((done) => ({ done }), notYet),
    onTimeout: ({ waiting }) => {
      throw onNoAnswer(waiting);
    },
  });
}

/**
 * Call before a node gets its first configuration. Whatever machine in maintenance mode has its address would take that, with
 * the secrets of the cluster, and erase its install disk. @throws Error if another machine answers, or none.
 */
export async function awaitNewMachine(
  node: NodeMachine & Pick<NodeTarget, 'vmId'>,
  talos: MachineIdentifier,
  seconds: number,
  clock: Clock = realClock,
): Promise<void> {
  const { name, address, uuid, metal, vmId } = node;
  const onNoAnswer = (why: string): Error =>
    new Error(
      `${name} was not configured, because no machine in maintenance mode answers at ${address} (${why}). ` +
        (metal
          ? 'Boot it from a Talos image, then run the same command again.'
          : `The console of VM ${vmId} in Proxmox shows whether it has booted, and with which address. If that is the right one, check that no other device has taken it.`),
    );
  forgetProof(talos, node);
  try {
    await awaitProof(talos, node, { seconds, clock, onNoAnswer });
  } catch (error) {
    if (!(error instanceof NotAtItsAddress)) throw error;
    throw new Error(
      `${name} was not configured, because the machine at ${address} has the UUID ${error.uuid}, not ${uuid}. ` +
        (metal
          ? 'Correct its address or its uuid in the stack file.'
          : `That machine was not touched. Set another address for ${name} in the stack file, or give that machine another one.`),
    );
  }
  // It installs Talos and reboots.
  if (metal) forgetProof(talos, node);
}

/** Seconds. Enough for the Talos API of a machine that restarts. */
const ANSWERS_WITHIN = 120;

/** Call before the provider writes to a machine that has its configuration. @throws Error if another machine answers, or none. */
export async function awaitConfiguredMachine(
  node: NodeMachine,
  talos: MachineIdentifier,
  clock: Clock = realClock,
): Promise<void> {
  const remedy = `find out where ${node.name} is: ${proxOps('status')}`;
  const onNoAnswer = (why: string): Error => {
    const message = `${node.name} was not changed, because its machine does not show its UUID (${why}).`;
    return refusal('unreachable', { ...aboutNode(node.name), message, remedy }).spelledOut();
  };
  await awaitProof(talos, node, { seconds: ANSWERS_WITHIN, clock, onNoAnswer }).catch((error: unknown) => {
    throw error instanceof NotAtItsAddress ? new Refusal(...advised(error.findings, remedy)).spelledOut() : error;
  });
}

/** The boot that the node's kubelet reports. Undefined unless it is Ready. */
export function reportedBoot(listed: Node | undefined): string | undefined {
  return listed && holds(listed, 'Ready') ? listed.status?.nodeInfo?.bootID : undefined;
}

/** The machine of a node that the caller knows only from Kubernetes. It may be a physical one. */
export function machineOfNode({ metadata, status }: Node, address: string): NodeMachine {
  return { name: metadata.name, address, uuid: status?.nodeInfo?.systemUUID ?? '', metal: true };
}

/**
 * Call before the first check of a node that is about to be changed: what another machine answers says nothing about its data.
 * A machine that does not answer may still be replaced. @throws Refusal.
 */
export async function refuseOtherMachineAtAddress(step: Step): Promise<void> {
  const { session, node } = step;
  const listed = await readNode(step);
  const bootId = reportedBoot(listed);
  const registered = listed?.status?.nodeInfo?.systemUUID?.toLowerCase() ?? '';
  // A replacement has its own refusal for a Node of another machine.
  if (bootId === undefined || (deletesVm(step.ctx.change) && !isUuidOf(node, registered)))
    return forgetProof(session.talos, node);
  try {
    await proveMachine(session.talos, node, bootId);
  } catch (error) {
    if (error instanceof TalosError) return;
    if (!(error instanceof NotAtItsAddress) || error.uuid !== registered || node.metal) throw error;
    // Only a new start of a VM gives it the UUID that Proxmox shows.
    throw refusal('vm-uuid-changed', {
      ...aboutNode(node.name),
      message: `The machine that runs as ${node.name} has the UUID ${registered} instead of ${node.uuid}.`,
      remedy: {
        fix: `if a copy of its VM runs, stop that. Otherwise restart its VM, on its host: qm reboot ${node.vmId}`,
      },
    });
  }
}

/** Call before a machine is blamed for what it does after a boot. @throws NotAtItsAddress if DHCP has given it another address. */
export async function refuseMovedMachine(step: Step): Promise<void> {
  const { session, node } = step;
  forgetProof(session.talos, node);
  const silent = onError([TalosError], () => false);
  if (await proveMachine(session.talos, node).then(() => true, silent)) return;
  const listed = await readNode(step).catch(() => undefined);
  const reported = listed && reportedBoot(listed) !== undefined ? talosAddress(listed) : undefined;
  if (reported === undefined || reported === node.address) return;
  // Its kubelet may always use another network.
  const links = await session.talos.specs(reported, 'addresses').catch(() => []);
  if (links.length > 0 && !links.some(({ address }) => String(address).startsWith(`${node.address}/`)))
    throw new NotAtItsAddress(
      node.name,
      `${node.name} has booted with the address ${reported} instead of ${node.address}.`,
    );
}
