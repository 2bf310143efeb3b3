import type { Clock } from '../../runtime/contract/contract.js';
import { type Refusal, refusalsAbout } from '../../runtime/findings/refusal.js';
import { aboutVm } from '../../runtime/findings/subject.js';
import { until } from '../../runtime/time/waiting.js';
import type { Report } from '../../runtime/contract/progress.js';

/** The provider waits as long for a clone. */
export const LOCK_MINUTES = 30;
const LOOK_EVERY = 2_000;

const LOCK_WAIT = `Waiting up to ${LOCK_MINUTES} minutes for it to end.`;

interface Lock {
  vmId: number;
  host: string;
  /** The task that holds it: backup, clone, snapshot, migrate ... */
  lock: string;
}

interface LockWait {
  clock: Clock;
  signal?: AbortSignal | undefined;
  report?: Report;
}

interface Vms {
  vm: (vmId: number) => Promise<{ host: string; config?: Record<string, unknown> } | undefined>;
}

function stillLocked({ vmId, host, lock }: Lock): Refusal {
  return refusalsAbout('proxmox')('vm-locked', {
    ...aboutVm(vmId),
    message: `VM ${vmId} on ${host} is still locked (${lock}) after ${LOCK_MINUTES} minutes.`,
    remedy: `wait until that task has ended. If no task is working on the VM, run on ${host}: qm unlock ${vmId}\nThen run the same command again`,
  }).spelledOut();
}

/**
 * Proxmox neither stops, starts, changes nor deletes a VM while a task has locked it. The lock remains if its host crashes.
 * @returns whether there was a lock. @throws Refusal if it outlasts the limit.
 */
export async function outwaitLock(read: () => Promise<Lock | undefined>, wait: LockWait): Promise<boolean> {
  const { clock, signal, report } = wait;
  let last = await read();
  if (!last) return false;
  await until<void>({
    clock,
    signal,
    timeout: LOCK_MINUTES * 60_000,
    every: LOOK_EVERY,
    look: async () => {
      last = await read();
      return last ? { waiting: lockText(last) } : { done: undefined };
    },
    onWaiting: (text) => report?.(text, 'lock'),
    onTimeout: () => {
      throw stillLocked(last as Lock);
    },
  });
  return true;
}

/** A backup that was killed leaves its lock. The list of tasks cannot prove that: a token may see only its own. */
function lockText({ vmId, host, lock }: Lock): string {
  if (lock !== 'backup') return `A Proxmox task (${lock}) has locked VM ${vmId}. ${LOCK_WAIT}`;
  return `A Proxmox backup has locked VM ${vmId}. ${LOCK_WAIT} If no backup is running, run 'qm unlock ${vmId}' on ${host}.`;
}

/** `outwaitLock` for the VM with this id, on whatever host it is. A VM that does not exist has no lock. */
export function outwaitVmLock(proxmox: Vms, vmId: number, wait: LockWait): Promise<boolean> {
  return outwaitLock(async () => {
    const vm = await proxmox.vm(vmId);
    const lock = vm?.config?.['lock'];
    return vm && typeof lock === 'string' ? { vmId, host: vm.host, lock } : undefined;
  }, wait);
}
