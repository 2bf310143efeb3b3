import assert from 'node:assert/strict';
import { installerImage } from '../../config/plan';
import { GATEWAY, PORTS } from '../../lab/real/site';
import { EARLIER_RELEASE, RELEASE, SCHEMATICS } from '../../lab/vm/parts';
import { fenced } from '../../operations/src/lease/rolloutLease';
import { forPlatform } from '../../operations/src/methods/inPlace/platform';
import { installRelease } from '../../operations/src/methods/inPlace/otherForm';
import { upgradeMachine } from '../../operations/src/node/reboots';
import { reportedSchematic } from '../../operations/src/node/runningRelease';
import { soon, STAGE, VmNode } from './harness';
import { ADDRESS, MIRRORS, vmStack } from './stack';

const mirror = { endpoints: [`http://${GATEWAY}:${PORTS.registry}`] };
/** Only what a network without an uplink needs. */
const PATCH = {
  machine: { registries: { mirrors: Object.fromEntries(MIRRORS.map((name) => [name, mirror])) } },
  cluster: { discovery: { enabled: false } },
};

describe('a real VM that was installed as metal, with DHCP and a generated host name', function () {
  this.timeout(3 * STAGE);
  let node: VmNode;

  before(async () => {
    node = await VmNode.create(vmStack([], EARLIER_RELEASE), 'metal');
    await node.newVm();
    await node.configure(await node.generate(EARLIER_RELEASE, PATCH));
    // The lab has no disk image of that release.
    const installer = `factory.talos.dev/metal-installer/${SCHEMATICS.installer}:${EARLIER_RELEASE.talos}`;
    await upgradeMachine(await node.step('install'), installer);
    await node.runs();
    await soon(() => node.shell('echo a photo >/var/kept; sync'));
  });
  after(() => node?.close());

  const spec = async (resource: string) => (await node.talos.specs(ADDRESS, resource))[0];

  async function machine() {
    const macs = node.plan.nics.map(({ mac }) => mac.toLowerCase());
    const links = await node.talos.links(ADDRESS);
    const [bootImage, ...kernelArguments] = (await node.shell('cat /proc/cmdline')).split(' ');
    return {
      platform: (await spec('platformmetadatas'))?.['platform'],
      hostname: (await spec('hostnamestatuses'))?.['hostname'],
      timeServers: (await spec('timeserverstatuses'))?.['timeServers'],
      nics: macs.map((mac) => links.find((link) => link.mac === mac)?.name),
      schematic: reportedSchematic(await node.talos.extensions(ADDRESS)),
      bootImage,
      // Talos 1.13 adds this one itself.
      kernelArguments: kernelArguments.filter((one) => one !== 'proc_mem.force_override=never'),
      file: await node.shell('cat /var/kept'),
    };
  }

  it('is the same machine after an upgrade in place with the installer of the stack file', async () => {
    const before = await machine();
    assert.equal(await node.talos.version(ADDRESS), EARLIER_RELEASE.talos);
    assert.deepEqual([before.platform, before.nics, before.timeServers], ['metal', ['ens18', 'ens19'], [GATEWAY]]);
    assert.equal(before.bootImage, 'BOOT_IMAGE=/B/vmlinuz');

    const step = await node.step('upgrade');
    const image = installerImage(node.config, SCHEMATICS.installer, RELEASE.talos, node.plan);
    await node.talos.pullImage(ADDRESS, await forPlatform(step, image));
    await installRelease(step, { talos: RELEASE.talos, image }, fenced);
    await node.runs();

    assert.equal(await node.talos.version(ADDRESS), RELEASE.talos);
    await soon(() => node.shell('true'));
    // Each installation takes the other of GRUB's two slots.
    assert.deepEqual(await machine(), { ...before, bootImage: 'BOOT_IMAGE=/A/vmlinuz' });
  });
});
