import assert from 'node:assert/strict';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { noAccess } from '../../../driver/plan/rules/token';
import { SimulatedStack } from '../../simulation/engine/stack';
import type { Event } from '../../simulation/faults';
import { Process } from '../../simulation/process';
import { product, viewOf } from '../../simulation/product';
import { Scenario } from '../../simulation/scenario';
import type { Run } from '../../simulation/site';
import { certificateTrouble } from '@prox-ops/operations/clients/certificates';

const { readRolloutContext } = product('build/driver/plan/rolloutContext');
const { planUp } = product('build/driver/rollout/commands/withoutDrain');

describe('driver/rollout/guards/blockers: Proxmox refuses the first request', () => {
  const advice = (code: string, subjectaltname?: string): string => {
    const error = new ProxmoxError('no answer', undefined, certificateTrouble({ code, cert: { subjectaltname } }));
    return noAccess(error, 'a@pam!b=c', 'https://pve:8006').message;
  };

  it('names the clock if the certificate is not valid now, because another certificate would not help', () => {
    assert.match(advice('CERT_NOT_YET_VALID'), /Next: Check the clock/);
    assert.match(advice('UNABLE_TO_VERIFY_LEAF_SIGNATURE'), /Next: Set proxmox\.certificate/);
  });

  it("advises the name of a certificate from ACME, and to renew Proxmox's own for another address", () => {
    const mismatch = 'ERR_TLS_CERT_ALTNAME_INVALID';
    assert.match(advice(mismatch, 'DNS:pve.example.org'), /set proxmox\.endpoint: https:\/\/pve\.example\.org:8006$/);
    assert.match(advice(mismatch, 'IP Address:10.0.0.1, DNS:pve'), /pvecm updatecerts --force && systemctl restart/);
  });
});

describe('the lock of the state', () => {
  it('blocks a plan if a run on another machine holds it', async () => {
    const site = await Scenario.start({ nodes: ['w1'] });
    site.backend.lock(new Process(site.world, 'desktop', 'up'), site.world.clock.now());
    const stack = new SimulatedStack(site, new Process(site.world, 'laptop', 'plan'), []).asStack();
    const [lock] = (await site.world.clock.run(readRolloutContext(viewOf(stack)), 3_600_000)).locks;
    assert.deepEqual([lock?.severity, lock?.code], ['blocker', 'state-locked']);
  });
});

describe('the preflight of up and rollback', () => {
  function useUpMemory({ world }: Scenario): void {
    const site = world.site.bind(world);
    world.site = () => ({ ...site(), hosts: site().hosts.map((host) => ({ ...host, memory: 1, memoryUsed: 1 })) });
  }

  it('keeps the VM of a node if its host could not start the next one', async () => {
    const site = await Scenario.start({ nodes: ['w1'] });
    await site.expect(0, site.roll());
    const vm = site.world.machines.of('w1');
    useUpMemory(site);
    site.file.edit('memory: 8192', 'memory: 12288');
    await site.expect(/by 1 problem:\n.* w1 .*more memory/, site.rollback('w1'));
    assert.equal(site.world.machines.of('w1'), vm);
  });

  it('blocks the rollback of a node that is out of service only if its next VM could never exist', async () => {
    const broken: Event = { step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'kubelet' } };
    const site = await Scenario.start({ nodes: ['w1'], manual: true }, broken);
    await site.expect(4, site.roll());
    useUpMemory(site);
    site.file.edit('memory: 8192', 'memory: 12288');
    const read = site.world.site.bind(site.world);
    site.world.site = () => ({ ...read(), idRules: { lower: 500, upper: 1e9, unique: false } });
    await site.expect(/by 1 problem:\n.*next-id/, site.rollback('w1'));
    site.world.site = read;
    await site.expect(0, site.rollback('w1'));
  });

  it('adds a node to an unhealthy cluster, but not to a host that could not start it', async () => {
    const site = await Scenario.start({ nodes: [], method: 'history' });
    const up = (): Run =>
      site.run('laptop', 'up', async (run) => {
        const { plan } = await planUp(run, site.file.read().config);
        return `${plan.nodes.map(({ action, name }) => `${action} ${name}`).join()}, suspended or not`;
      });
    site.file.text += '    w5: { role: worker, vmId: 115, host: odin, address: 127.251.0.15 }\n';
    site.world.machines.of('w2')!.broken = 'memory';
    await site.expect(/^add w5,/, up());
    useUpMemory(site);
    await site.expect(/by 1 problem:\n.* w5 .*more memory/, up());
  });
});
