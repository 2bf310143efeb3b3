import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { validate } from '../../../config/validate';
import { cordoned, generations, powerCut } from '../../support/engine-cluster';
import type { HandmadeLab } from '../../support/handmade-lab';
import { adoptAndUpdate } from '../../support/public-lab';
import { phaseOf, untilEvent } from '../../support/run-events';
import { rawStack } from '../../support/stack-files';

const NODE = 'talos-01';

/** Needs `dhcpLab`, not yet adopted. Each test continues with the cluster. The state is then in the private folder. */
export function testAdoptedDhcp(lab: HandmadeLab): void {
  const stack = () => validate(rawStack(lab.engine.stackFile));
  const UNSET = ['PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE', 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'];

  function loseState(): void {
    rmSync(privateFolder(lab.engine.project), { recursive: true });
    lab.unset = [...UNSET, 'PROXMOX_VE_ENDPOINT'];
  }

  it('trusts the certificate by its fingerprint, and saves the access', async () => {
    lab.unset = [...UNSET, 'PROXMOX_VE_API_TOKEN'];
    const token = ['--token-file', lab.engine.lab.directory.proxmoxToken];
    // Without a terminal, the refusal shows the fingerprint.
    const fingerprint = /--fingerprint ([\w:]+)/.exec(await lab.adopt(2, ...token))?.[1] ?? '';
    const output = await adoptAndUpdate(lab, [...token, '--fingerprint', fingerprint]);
    assert.match(output, /The credentials,[^]*prox-ops\/projects\//);
    assert.match(readFileSync(lab.engine.stackFile, 'utf8'), /vlan: 40[^]*dhcp: true/);
  });

  it('changes what the plan names', async () => {
    await lab.proxOps(0, 'release', 'v1.12.4');
    await lab.roll(await lab.plan(0));
    const { vm } = await lab.machine(lab.spec.nodes[0]);
    assert.match(`${vm['net0']} ${vm['ipconfig0']} ${vm['virtio0']}`, /tag=40.*ip=dhcp.*backup=0/);
    assert.equal(lab.engine.lab.parts.proxmox.site.pools.poolOf(401), 'kubernetes');
  });

  it('adopts it again after the state and its passphrase are lost', async () => {
    const [text, before] = [readFileSync(lab.engine.stackFile, 'utf8'), stack()];
    loseState();
    assert.match(await adoptAndUpdate(lab, ['--overwrite']), /no longer needs[^]*\b9010\b/);
    assert.equal(readFileSync(`${lab.engine.stackFile}.before-adopt`, 'utf8'), text);
    const { cluster, talos, proxmox } = stack();
    assert.deepEqual([cluster, talos, proxmox.certificate], [before.cluster, before.talos, before.proxmox.certificate]);
    assert.match(await lab.proxOps(0, 'plan'), /Nothing to do/);
  });

  it('adopts it after the state is lost in the middle of a run, and then replaces that node', async () => {
    const run = lab.engine.start('env', lab.command('roll', '--replace', NODE, '--yes', '--json'));
    const ended = lab.engine.finished(run);
    await untilEvent(run, phaseOf(NODE, 'drain'));
    while (!(await cordoned(lab.engine, NODE))) await sleep(50);
    powerCut(run);
    await ended;
    loseState();
    await lab.adopt(0, '--overwrite');
    assert.match(await lab.proxOps(0, 'status'), /has not finished talos-01.*: npx prox-ops roll$/m);
    // It repeats the requested replacement, although no update has followed the adoption yet.
    const before = generations(lab.engine);
    assert.doesNotMatch(await lab.proxOps(0, 'roll', '--yes'), /has failed/);
    assert.notDeepEqual(generations(lab.engine), before);
    assert.equal(await cordoned(lab.engine, NODE), false);
    assert.match(await lab.proxOps(0, 'plan'), /Nothing to do/);
  });
}
