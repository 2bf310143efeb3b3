import { Refusal } from '../runtime/findings/refusal.js';
import { person } from '../runtime/findings/ways.js';
import { findingsAbout } from '../runtime/findings/finding.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { type MachineIdentifier, type NodeMachine, otherMachineAt } from './ownMachine.js';
import { TalosCli, TalosError } from './talos.js';
import { UnexpectedOutput } from './talosOutput.js';

/* All nodes accept our certificate, and DHCP may give the address of one to another. So every write goes through `writeTo`. */

/** The methods of `TalosCli` that change a machine, and whether they end its boot. ESLint refuses each such method elsewhere. */
const ENDS_BOOT = {
  applyConfiguration: false,
  etcdForfeitLeadership: false,
  etcdLeave: false,
  etcdRemoveMember: false,
  pullImage: false,
  reboot: true,
  recoverEtcd: false,
  restartKubelet: false,
  shutdown: true,
  stopContainer: false,
  upgrade: true,
} as const satisfies Partial<Record<keyof TalosCli, boolean>>;

export type TalosWrite = keyof typeof ENDS_BOOT;
type ArgumentsOf<W extends TalosWrite> = Parameters<TalosCli[W]> extends [string, ...infer Rest] ? Rest : never;

/** A client for these writes. */
export type TalosWriter<W extends TalosWrite> = Pick<TalosCli, W> & MachineIdentifier;

/** The node's machine is not at its address. That is no fault of its release or its settings, so no rollback helps. */
export class NotAtItsAddress extends Refusal {
  /** @param uuid of the machine at that address, if one answers. */
  constructor(
    node: string,
    message: string,
    readonly uuid?: string,
  ) {
    const next = person(`give the node its address back, as this command advises: ${proxOps('status')}`);
    super([findingsAbout('node').blocker('other-address', { ...aboutNode(node), message, next })], {});
  }
}

interface Proof {
  uuid: string;
  /** The boot in which it was given, if that is known. */
  bootId: string | undefined;
}

/** By client, and then by address. */
const proofs = new WeakMap<object, Map<string, Proof>>();

function proofsOf(talos: object): Map<string, Proof> {
  // A process makes many clients, which all reach the same machines.
  const key = talos instanceof TalosCli ? TalosCli : talos;
  const known = proofs.get(key) ?? new Map<string, Proof>();
  proofs.set(key, known);
  return known;
}

/**
 * Makes sure that the machine at the node's address is its own. The machine is asked once in each boot.
 * @param bootId its present boot, if the caller knows it.
 * @throws NotAtItsAddress, or TalosError if the machine does not answer.
 */
export async function proveMachine(talos: MachineIdentifier, node: NodeMachine, bootId?: string): Promise<void> {
  const { name, address, uuid } = node;
  if (bootId !== undefined) keepProofOfBoot(talos, node, bootId);
  const known = proofsOf(talos).get(address);
  if (known && known.uuid === uuid) return;
  const other = await otherMachineAt(talos, node).catch((error: unknown) => {
    throw error instanceof UnexpectedOutput ? new TalosError('other', error.message) : error;
  });
  if (other === undefined) return void proofsOf(talos).set(address, { uuid, bootId });
  throw new NotAtItsAddress(
    node.name,
    `Another machine has the address of ${name}, ${address}, and was not changed. Its UUID is ${other || 'not set'} instead of ${uuid}.`,
    other,
  );
}

/** Call when the machine may have booted. */
export function forgetProof(talos: object, { address }: Pick<NodeMachine, 'address'>): void {
  proofsOf(talos).delete(address);
}

/** Forgets a proof of any other boot. @param bootId undefined if it is not known. */
export function keepProofOfBoot(talos: object, node: Pick<NodeMachine, 'address'>, bootId: string | undefined): void {
  if (bootId === undefined || proofsOf(talos).get(node.address)?.bootId !== bootId) forgetProof(talos, node);
}

export interface WriteTarget<W extends TalosWrite> {
  talos: TalosWriter<W>;
  node: NodeMachine;
  /** Checks the rollout lease, and then sends. It follows the proof, which may be slow. */
  fence?: (send: () => Promise<void>) => Promise<void>;
}

/** Sends a write to the node's machine, and to no other. @throws NotAtItsAddress, TalosError. */
export async function writeTo<W extends TalosWrite>(
  { talos, node, fence = (send) => send() }: WriteTarget<NoInfer<W>>,
  write: W,
  ...args: ArgumentsOf<W>
): Promise<void> {
  await proveMachine(talos, node);
  try {
    await fence(() => (talos[write] as (address: string, ...rest: unknown[]) => Promise<void>)(node.address, ...args));
  } catch (error) {
    if (error instanceof TalosError && ['unreachable', 'foreign'].includes(error.trouble)) forgetProof(talos, node);
    throw error;
  } finally {
    if (ENDS_BOOT[write]) forgetProof(talos, node);
  }
}
