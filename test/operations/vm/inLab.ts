import { ProxmoxMemberships } from '../../../operations/src/clients/proxmox/memberships';
import { readCeph } from '../../../operations/src/clients/proxmox/ceph';
import type { Proxmox } from '../../../operations/src/clients/proxmox/client';
import type { ProxmoxWriter } from '../../../operations/src/clients/proxmox/writer';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import type { Lab } from '../../lab/proxmox/harness';

export type LabProxmox = Pick<Proxmox, 'vm' | 'memberships' | 'writer'> & Required<Pick<Proxmox, 'ceph'>>;

/**
 * The clients of prox-ops on the lab's Proxmox, with the documented token.
 * @param before sees each request first, and may throw instead of an answer.
 */
export function proxmoxOf(lab: Lab, before: (request: string) => void = () => undefined): LabProxmox {
  const token = lab.cluster.byHand.makeToken(`prox-ops@pve!test-${++tokens}`);
  const call = async <T>(method: string, path: string): Promise<T> => {
    before(`${method} ${path}`);
    const { status, reason, data } = await lab.call(method, path.slice(1), {}, { token });
    if (status !== 200) throw new ProxmoxError(`Proxmox ${method} ${path}: ${status} ${reason}`, status);
    return data as T;
  };
  const writer: Proxmox['writer'] = {
    call,
    task: async (_host, method, path) => {
      const ended = await lab.ended(await call<string>(method, path));
      if (ended !== 'OK') throw new Error(ended);
    },
    untilUnlocked: () => Promise.resolve(),
  };
  return {
    writer,
    memberships: new ProxmoxMemberships(writer as ProxmoxWriter),
    ceph: (host) => readCeph(writer, host),
    vm: async (vmid) => {
      const host = lab.cluster.site.vms.find(vmid)?.host;
      if (host === undefined) return undefined;
      const config = await call<{ name?: string }>('GET', `/nodes/${host}/qemu/${vmid}/config`);
      return { vmid, host, name: config.name ?? '', uuid: '', config };
    },
  };
}

let tokens = 0;
