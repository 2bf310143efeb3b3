import assert from 'node:assert/strict';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { Stack } from '@pulumi/pulumi/automation';
import {
  type InterruptedCreation,
  interruptedCreationFindings,
  findInterruptedCreations,
  refuseInUse,
} from '../../../../driver/engine/vms/interruptedCreations';
import { StackState, VM_TYPE } from '../../../../driver/engine/state/state';
import { production } from '../../../support/stack-files';
import { W1 } from '../../../support/guests';

const TEMPLATES = 'prox-ops:cluster:Cluster$prox-ops:template:NodeTemplates';
const COMPLETE = { name: 'talos-a', template: 1, scsi0: 'local-lvm:base-9000-disk-0,size=10G' };

describe('a VM that the state has as half made', () => {
  it('blocks if it may be in use, and is only a warning otherwise', () => {
    const holding = (is: 'nothing' | 'data', because: string): InterruptedCreation => ({
      ...{ urn: 'vm', vm: W1, consent: { holds: 'unknown' } },
      verdict: { whose: { is: 'tagged', because: '' }, holds: { is, because } },
    });
    const [unused, used] = [holding('nothing', 'it has never started'), holding('data', 'its node is Ready')];
    const [warning, blocker] = interruptedCreationFindings([unused, used]);
    assert.deepEqual([warning?.severity, blocker?.severity, blocker?.code], ['warning', 'blocker', 'half-made-vm']);
    refuseInUse([unused]);
    assert.throws(() => refuseInUse([unused, used]), { exitCode: 2, message: /VM 101 .*its node is Ready/ });
  });
});

describe('a template whose creation has failed', () => {
  async function halfMade(config: { name: string } | Error, initErrors = ['resize failed']): Promise<unknown[]> {
    const answer = () => (config instanceof Error ? Promise.reject(config) : Promise.resolve(config));
    const rows = [{ vmid: 9000, node: 'thor', type: 'qemu' }];
    const proxmox = {
      writer: {
        call: (_method: string, path: string) => (path.endsWith('/config') ? answer() : Promise.resolve(rows)),
      },
    };
    const stack = {
      workspace: { workDir: '/nowhere', envVars: {} },
      getAllConfig: () =>
        Promise.resolve({
          'prox-ops:proxmoxToken': { value: 'a@pve!b=00000000-0000-4000-8000-000000000000', secret: true },
        }),
      ports: {
        readStackFile: () => Promise.resolve(production()),
        configWithoutCli: () => Promise.resolve(undefined),
        proxmox: () => proxmox,
        talos: () => ({}),
      },
    };
    const inputs = { vmId: 9000, name: 'talos-a', template: true, disks: [{ interface: 'scsi0', size: 10 }] };
    const entry = { urn: `urn:pulumi:lab::p::${TEMPLATES}$${VM_TYPE}::template-a`, type: VM_TYPE, inputs, initErrors };
    const state = new StackState({ version: 3, deployment: { resources: [entry] } });
    return (await findInterruptedCreations(stack as unknown as Stack, state)).map(({ vm }) => vm.vmId);
  }

  it('is half made until it is a template with a base disk', async () => {
    for (const lack of [{ template: 0 }, { scsi0: 'local-lvm:vm-9000-disk-0,size=10G' }, { scsi0: undefined }])
      assert.deepEqual(await halfMade({ ...COMPLETE, ...lack }), [9000]);
  });

  it('stays if it is complete, is another VM, has no error in the state, or does not answer', async () => {
    assert.deepEqual(await halfMade(COMPLETE), []);
    assert.deepEqual(await halfMade({ name: 'nas' }), []);
    assert.deepEqual(await halfMade({ name: 'talos-a' }, []), []);
    assert.deepEqual(await halfMade(new ProxmoxError('no route to host')), []);
  });
});
