import assert from 'node:assert/strict';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { liveOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { stringify } from 'yaml';
import { configWarnings } from '../../../config/advice/advice';
import { hasPredictableNames } from '../../../operations/src/vmOptions/nicNames';
import { planCluster } from '../../../config/plan';
import { inspectConfig, validate } from '../../../config/validate';
import type { Sides } from '../../../driver/plan/drift/sides';
import { renamedNics, type NicChange, type NicSources } from '../../../driver/plan/machines/nicNames';
import { smallStack } from '../../support/small-stack';

const MACS = ['02:00:00:00:00:01', '02:00:00:00:00:02', '02:00:00:00:00:03'];
const BY_SLOT = { kernelArgs: { standard: ['-net.ifnames'] } };
const REPLACEMENT: NicChange = { image: 'disk', devices: true };
const UPGRADE: NicChange = { image: 'installer', devices: false };

interface Case {
  names?: string[];
  talos?: object;
  node?: object;
  master?: string;
  accept?: string[];
  /** Of the live machine. */
  install?: object;
  version?: string;
  platform?: string;
  uki?: boolean;
  isSilent?: boolean;
}

function raw({ talos = {}, node = {}, accept = [] }: Case) {
  const nics = {
    mac: MACS[0],
    macs: { iot: MACS[1], trunk: MACS[2] },
    networks: { iot: '198.51.100.4/24' },
    trunk: {},
  };
  return smallStack({
    talos,
    node: { ...nics, trunkBridge: 'vmbr0', ...node },
    networks: { iot: { vlan: 62, subnet: '198.51.100.0/24' } },
    rollout: { acceptMissing: accept },
  });
}

async function findings(change: NicChange, given: Case): Promise<string> {
  const { names = ['ens18', 'ens19', 'ens20'], master = 'ens19.30', install = {} } = given;
  const config = validate(raw(given));
  const attachment = { metadata: { name: 'iot', namespace: 'home' }, spec: { config: JSON.stringify({ master }) } };
  const nics = Object.fromEntries(MACS.map((mac, index) => [`net${index}`, `virtio=${mac},bridge=vmbr0`]));
  const sources: NicSources = {
    config,
    talos: {
      links: () =>
        given.isSilent
          ? Promise.reject(new TalosError('unreachable', 'no answer'))
          : Promise.resolve(names.map((name, index) => ({ name, mac: MACS[index]!, type: 'ether', up: true }))),
      specs: () => Promise.resolve([{ bootedWithUKI: given.uki, platform: given.platform ?? 'nocloud' }]),
      version: () => Promise.resolve(given.version ?? 'v1.12.4'),
      machineConfiguration: () => Promise.resolve(stringify({ machine: { install } })),
    },
    kubernetes: () => Promise.resolve({ list: () => Promise.resolve([attachment]) } as unknown as Kubernetes),
  };
  const wanted = planCluster(config).first;
  const sides = {
    wanted,
    recorded: { node: wanted },
    live: { options: liveOptions({ machine: 'q35', ...nics }, 101) },
  };
  const found = await renamedNics(sources, sides as unknown as Sides, change);
  for (const { code } of found) assert.equal(code, given.isSilent ? 'check-unanswered' : 'nic-renamed');
  return found
    .map(({ severity, message, next }) => `${severity}: ${message} ${next?.text ?? 'nothing to do'}`)
    .join('\n');
}

describe('the names of NICs', () => {
  const patch = { machine: { network: { interfaces: [{ interface: 'ens20', vlans: [{ vlanId: 30 }] }] } } };

  it('do not count as kept if the machine does not answer', async () => {
    assert.match(await findings(UPGRADE, { isSilent: true }), /^blocker/);
  });

  it('follow the kernel arguments in the order in which Talos applies them', () => {
    const cases: [string[], boolean][] = [
      [[], false],
      [['-net.ifnames'], true],
      [['net.ifnames=1'], true],
      [['-net.ifnames=0'], true],
      [['net.ifnames=0', '-net.ifnames'], true],
      [['-net.ifnames', 'net.ifnames=0'], false],
      [['net.ifnames=1', '-net.ifnames', 'net.ifnames=0'], true],
    ];
    for (const [args, expected] of cases) assert.equal(hasPredictableNames(args), expected, args.join(' '));
  });

  it('block a new VM without the name that an attachment or a patch uses, until that is accepted', async () => {
    assert.match(
      await findings(REPLACEMENT, {}),
      /^blocker: .*ens19 of c1 .* NetworkAttachmentDefinition home\/iot\. .*add -net\.ifnames to talos\.kernelArgs\.standard.*=c1:ens19[^\n]*$/,
    );
    assert.match(await findings(REPLACEMENT, { master: 'br0', node: { patches: [patch] } }), /ens20 .* its patches/);
    assert.match(await findings(REPLACEMENT, { accept: ['c1:ens19'] }), /^warning/);
  });

  it('do not block if they stay, or if nothing uses them', async () => {
    assert.equal(await findings(REPLACEMENT, { talos: BY_SLOT }), '');
    assert.equal(await findings(REPLACEMENT, { master: 'ens190' }), '');
    for (const change of [REPLACEMENT, UPGRADE])
      assert.equal(await findings(change, { names: ['eth0', 'eth1', 'eth2'], master: 'eth1' }), '');
  });

  it('block if a name goes to another NIC, or depends on a machine type that changes', async () => {
    const swapped = { names: ['eth0', 'eth1', 'eth2'], master: 'eth1', node: { nicOrder: ['trunk'] } };
    assert.match(await findings({ image: undefined, devices: true }, swapped), /moves from net1 to net2.*nicOrder/);
    const other = { talos: BY_SLOT, node: { vm: { machine: 'pc' } } };
    const byBus = { ...other, names: ['enp6s18', 'enp6s19'], master: 'enp6s19' };
    assert.match(await findings(REPLACEMENT, byBus), /set nodes\.c1\.vm\.machine: q35/);
    assert.equal(await findings(REPLACEMENT, other), '');
  });

  it('block an upgrade in place after which GRUB would have net.ifnames=0', async () => {
    const upgrade = (more: Case) => findings(UPGRADE, { talos: BY_SLOT, ...more });
    const install = { extraKernelArgs: ['-net.ifnames'] };
    assert.match(await upgrade({ version: 'v1.11.3' }), /^blocker: .*in machine\.install\.extraKernelArgs/);
    assert.match(await upgrade({ version: 'v1.13.0', install }), /^blocker: .*grubUseUKICmdline: true/);
    for (const safe of [{ install }, { install: { grubUseUKICmdline: true } }, { uki: true }, { platform: 'metal' }])
      assert.equal(await upgrade(safe), '');
    assert.match(await findings(UPGRADE, { uki: true, platform: 'metal' }), /^blocker: .*add -net\.ifnames/);
  });

  it('get advice if a patch counts on kernel arguments that the image lacks', () => {
    const advice = (patches: object[], talos = {}) =>
      configWarnings(validate(raw({ node: { patches }, talos })))
        .filter(({ path }) => path.startsWith('nodes.c1.patches'))
        .map(({ message }) => message)
        .join();
    const extra = (argument: string) => [{ machine: { install: { extraKernelArgs: [argument] } } }];
    assert.match(advice([patch]), /names the NIC ens20/);
    assert.match(advice(extra('-net.ifnames')), /runs no installer\. Add them to talos\.kernelArgs\.standard/);
    assert.equal(advice([patch, ...extra('-net.ifnames')], BY_SLOT), '');
    assert.equal(advice(extra('net.ifnames=0')), '');
  });

  it('cannot be ordered by a network that the node does not have', () => {
    const [problem] = inspectConfig(raw({ node: { nicOrder: ['dmz'] } })).problems;
    assert.match(problem?.message ?? '', /a further NIC of the node \(iot, trunk\).*found dmz/);
  });
});
