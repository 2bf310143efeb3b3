import assert from 'node:assert/strict';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/request';
import type { Api } from '../../../operations/src/dataDisk/holder';
import type { Lab } from '../../lab/proxmox/harness';

/** The lab's Proxmox, as the code for data disks calls it. */
export function labApi(lab: () => Lab): Api {
  const split = (path: string): [string, Record<string, string>] => {
    const [name = '', query] = path.slice(1).split('?');
    return [name, Object.fromEntries(new URLSearchParams(query))];
  };
  return {
    call: async <T>(method: string, path: string): Promise<T> => {
      const { status, reason, data } = await lab().call(method, ...split(path));
      if (status !== 200) throw new ProxmoxError(`${method} ${path}: ${status} ${reason}`, status);
      return data as T;
    },
    task: async (_host: string, method: string, path: string): Promise<void> =>
      assert.equal(await lab().task(method, ...split(path)), 'OK'),
    untilUnlocked: () => Promise.resolve(),
  };
}
