import assert from 'node:assert/strict';
import { ForeignVmError, isBegun, removeHalfMadeVm, vmExists } from '../../../operations/src/migrations/halfMadeVm';
import { localServer } from '../clients/localServer';

const UPID = 'UPID:thor:00000001:00000001:00000001:qmdestroy:8801:a@pve!b:';

describe('removing a VM that a killed run left half made', () => {
  let listed: object[];
  /** Answers of the VM's host in their order. The last one is repeated. Without any, the host is offline. */
  let configs: { name?: string; lock?: string }[];
  let writes: string[];
  let now: number;
  /** Whether the id is in use. The cluster's list may be outdated. */
  let taken = true;

  const api = localServer((request, response) => {
    const { method = '', url = '' } = request;
    if (method !== 'GET') writes.push(`${method} ${url.replace('/api2/json', '')}`);
    const [config] = configs;
    const answer = (data: unknown): void => void response.end(JSON.stringify({ data }));
    if (url.includes('/cluster/nextid')) {
      response.statusCode = taken ? 400 : 200;
      return answer('8801');
    }
    if (url.includes('/cluster/resources')) return answer(listed);
    if (url.includes('/tasks/')) return answer({ status: 'stopped', exitstatus: 'OK' });
    if (!config) return void response.writeHead(595).end();
    if (configs.length > 1) configs.shift();
    if (url.endsWith('/status/current')) return answer({ status: 'stopped', ...(config.lock && { lock: 'clone' }) });
    return answer(method === 'GET' ? config : UPID);
  });

  beforeEach(() => {
    [writes, now] = [[], 0];
  });

  const vm = () => ({ endpoint: api.url, token: 'a@pve!b=c', vmId: 8801, name: 'k8s-work-1' });
  const clock = { now: () => now, elapsed: () => now, delay: () => Promise.resolve(void (now += 60_000)) };
  const remove = (): Promise<string> => removeHalfMadeVm(vm(), clock);

  it('asks the host whether it exists, because the list has no names of an offline host', async () => {
    [listed, configs] = [[], []];
    assert.equal(await vmExists(vm()), false);
    listed = [{ vmid: 8801, type: 'qemu', node: 'thor' }];
    await assert.rejects(vmExists(vm()), { name: 'ProxmoxError', status: 595 });
    configs = [{ name: 'k8s-work-1' }];
    assert.equal(await vmExists(vm()), true);
  });

  it('waits until the clone ends. Until then, Proxmox lists it as "VM 8801"', async () => {
    listed = [{ vmid: 8801, type: 'qemu', node: 'thor', name: 'VM 8801', status: 'stopped' }];
    configs = [{ lock: 'clone' }, { lock: 'clone' }, { name: 'k8s-work-1', lock: 'clone' }, { name: 'k8s-work-1' }];
    assert.match(await remove(), /removed VM 8801 \(k8s-work-1\) on thor/);
    assert.deepEqual(writes, ['DELETE /nodes/thor/qemu/8801']);
  });

  it('fails if the lock remains, and reports the command that removes it', async () => {
    listed = [{ vmid: 8801, type: 'qemu', node: 'thor', status: 'unknown' }];
    configs = [{ lock: 'clone' }];
    await assert.rejects(remove(), /locked \(clone\).*\n.*on thor: qm unlock 8801\n/);
    assert.deepEqual(writes, []);
  });

  it('does not touch another VM if Proxmox still lists the id with the old name', async () => {
    listed = [{ vmid: 8801, type: 'qemu', node: 'thor', name: 'k8s-work-1', status: 'stopped' }];
    configs = [{ name: 'accounting-db' }];
    await assert.rejects(remove(), (error) => error instanceof ForeignVmError && /accounting-db/.test(error.message));
    assert.deepEqual(writes, []);
  });

  it('finds a VM whose clone has the name, but not a deleted VM that Proxmox still lists', async () => {
    const begun = () => isBegun(vm(), clock);
    listed = [{ vmid: 8801, type: 'qemu', node: 'thor', name: 'k8s-work-1', status: 'stopped' }];
    configs = [{ lock: 'clone' }, { name: 'k8s-work-1', lock: 'clone' }, { name: 'k8s-work-1' }];
    assert.equal(await begun(), true);
    configs = [{ name: 'accounting-db' }];
    assert.equal(await begun(), false);
    taken = false;
    configs = [{ name: 'k8s-work-1' }];
    assert.equal(await begun(), false);
  });
});
