import type { Clock } from '../../runtime/contract/contract.js';
import { toolError } from '../../runtime/processes/toolError.js';
import { outwaitLock } from './locks.js';
import { requestProxmox } from './request.js';

const TIMEOUT = 30_000;

/** Our tasks copy no disk but a template's. The longest one deletes a VM on a storage that wipes its disks. */
const TASK_MINUTES = 60;

/** Sends requests to Proxmox that change something. */
export class ProxmoxWriter {
  constructor(
    readonly endpoint: string,
    readonly token: string,
    private readonly clock: Clock,
  ) {}

  call<T>(method: string, path: string): Promise<T> {
    return requestProxmox<T>(this, method, path, TIMEOUT);
  }

  /** Starts a task and waits until it ends. @throws Error with the exit status if it fails, or if it does not end. */
  async task(host: string, method: string, path: string): Promise<void> {
    const upid = await this.call<string>(method, path);
    const at = `/nodes/${host}/tasks/${encodeURIComponent(upid)}`;
    const end = this.clock.elapsed() + TASK_MINUTES * 60_000;
    for (;;) {
      const task = await this.call<{ status: string; exitstatus?: string }>('GET', `${at}/status`);
      if (task.status !== 'running') {
        if (task.exitstatus === 'OK' || task.exitstatus?.startsWith('WARNINGS')) return;
        throw new Error(
          `Proxmox ${method} ${path}: the task failed with ${task.exitstatus ?? 'no exit status'}${await this.reasonInLog(at)}`,
        );
      }
      if (this.clock.elapsed() > end)
        throw new Error(
          `Proxmox ${method} ${path}: the task still runs after ${TASK_MINUTES} minutes. ` +
            `Its log shows why. On ${host}: pvenode task log '${upid}'`,
        );
      // Proxmox has no event for the end of a task.
      await this.clock.delay(500);
    }
  }

  /** The exit status of a VM's start says only that QEMU has exited. The reason is in the lines before it. */
  private async reasonInLog(task: string): Promise<string> {
    const rows = await this.call<{ t: string }[]>('GET', `${task}/log?limit=5000`).catch(() => []);
    const lines = rows.map(({ t }) => t).filter((line) => line !== '' && !line.startsWith('TASK '));
    return lines.length === 0 ? '' : `. Its log says: ${toolError(lines.join('\n')).replaceAll('\n', '; ')}`;
  }

  /**
   * Waits until the VM is unlocked. After a run was killed, its provider plugin may still clone the VM, which must end
   * before the VM can be deleted.
   * @throws Refusal, see `outwaitLock`.
   */
  async untilUnlocked(path: string): Promise<void> {
    const [, host = '', vmId] = /^\/nodes\/([^/]+)\/qemu\/(\d+)/.exec(path) ?? [];
    await outwaitLock(
      async () => {
        const { lock } = await this.call<{ lock?: string }>('GET', `${path}/status/current`);
        return lock === undefined ? undefined : { vmId: Number(vmId), host, lock };
      },
      { clock: this.clock },
    );
  }
}
