import type { Clock } from '../lifecycle/contract.js';
import { ProxmoxError, requestProxmox } from './proxmoxRequest.js';

const TIMEOUT = 30_000;

/** The provider waits for a clone as long as this. */
const LOCK_TIMEOUT = 30 * 60_000;

/** Sends requests to Proxmox that change something. */
export class ProxmoxWriter {
  constructor(
    readonly endpoint: string,
    readonly token: string,
    private readonly clock: Clock,
  ) {}

  async call<T>(method: string, path: string): Promise<T> {
    const { status, reason, text } = await requestProxmox(this, method, path, TIMEOUT);
    if (status !== 200) throw new ProxmoxError(`Proxmox ${method} ${path}: ${status} ${reason}`, status);
    return (JSON.parse(text) as { data: T }).data;
  }

  /** Starts a task and waits until it ends. @throws Error with the exit status if it fails. */
  async task(host: string, method: string, path: string): Promise<void> {
    const upid = await this.call<string>(method, path);
    for (;;) {
      const task = await this.call<{ status: string; exitstatus?: string }>(
        'GET',
        `/nodes/${host}/tasks/${encodeURIComponent(upid)}/status`,
      );
      if (task.status !== 'running') {
        if (task.exitstatus === 'OK' || task.exitstatus?.startsWith('WARNINGS')) return;
        throw new Error(`Proxmox ${method} ${path}: the task failed with ${task.exitstatus ?? 'no exit status'}`);
      }
      // Proxmox has no event for the end of a task.
      await this.clock.delay(500);
    }
  }

  /**
   * Waits until the VM is unlocked. After a run was killed, its provider plugin may still clone the VM, which must end
   * before the VM can be deleted.
   * @throws Error after 30 minutes. If a host crashed during a clone, the lock remains.
   */
  async untilUnlocked(path: string): Promise<void> {
    const end = this.clock.elapsed() + LOCK_TIMEOUT;
    for (;;) {
      const { lock } = await this.call<{ lock?: string }>('GET', `${path}/status/current`);
      if (lock === undefined) return;
      if (this.clock.elapsed() > end) {
        const [, host = '', vmId = ''] = /^\/nodes\/([^/]+)\/qemu\/(\d+)/.exec(path) ?? [];
        throw new Error(
          `VM ${vmId} on ${host} is still locked (${lock}) after 30 minutes. ` +
            `If no task is working on it, run on ${host}: qm unlock ${vmId}. Then run this command again.`,
        );
      }
      await this.clock.delay(500);
    }
  }
}
