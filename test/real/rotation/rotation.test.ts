import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { eventually, MINUTE, RealLab } from '../harness';

/** Each test continues with the cluster of the one before it. */
describe('real Talos nodes whose authorities are rotated', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  let lab: RealLab;
  let [controlPlane, worker] = ['', ''];
  const file = (name: string) => join(lab.target.directory.kubernetes, name);
  const flat = async (...args: string[]) => {
    const { code, output } = await lab.command('run', 'prox-ops', ...args);
    return { code, output: output.replaceAll(/\s+/g, ' ') };
  };
  const talosctlOn = (node: string, talosconfig: string, ...args: string[]) =>
    lab.command('run', 'talosctl', '--talosconfig', file(talosconfig), '--endpoints', node, '--nodes', node, ...args);
  const talosctl = (talosconfig: string, ...args: string[]) => talosctlOn(controlPlane, talosconfig, ...args);

  async function rotate(talosconfig: string, ...flags: string[]) {
    const nodes = ['--control-plane-nodes', controlPlane, '--worker-nodes', worker];
    const { code, output } = await talosctl(talosconfig, 'rotate-ca', '--dry-run=false', ...nodes, ...flags);
    // Its other lines have the new keys.
    assert.equal(code, 0, output.split('\n').slice(-3).join('\n'));
  }

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-rotation', 1, 1);
    await lab.proxOps('up');
    [controlPlane = '', worker = ''] = (await lab.machines()).map(({ address }) => address);
    await lab.proxOps('talosconfig', file('old'));
  });
  after(() => lab?.close());

  it("names the rotation of Kubernetes' authority, and the command that accepts it", async () => {
    await rotate('old', '--talos=false');
    for (const command of ['status', 'health'])
      await eventually(async () =>
        assert.match((await flat(command)).output, /another CA for Kubernetes.*prox-ops secrets accept/),
      );
  });

  it('refuses while a node accepts a further CA', async () => {
    const { contexts, context } = parse(readFileSync(file('old'), 'utf8'));
    const { ca } = contexts[context];
    const patch = (acceptedCAs: unknown) =>
      talosctlOn(worker, 'old', 'patch', 'machineconfig', '--patch', JSON.stringify({ cluster: { acceptedCAs } }));
    assert.equal((await patch([{ crt: ca }])).code, 0);
    const { code, output } = await flat('secrets', 'accept', '--yes');
    assert.deepEqual([code, /not finished, because .*lab-work-1 ha.* a further CA/.test(output)], [2, true], output);
    const removal = await patch({ $patch: 'delete' });
    assert.equal(removal.code, 0, removal.output);
  });

  it("accepts it together with a rotation of Talos' authority, and has nothing to change afterwards", async () => {
    await rotate('old', '--kubernetes=false', '--output', file('new'));
    assert.match((await flat('secrets', 'accept', '--yes')).output, /pass the new talosconfig/);
    const { code, output } = await flat('secrets', 'accept', '--yes', '--talosconfig', file('new'));
    assert.equal(code, 0, output);
    assert.match(output, /has not revoked.*Save a new one now/);
    await lab.proxOps('kubeconfig', file('kubeconfig'));
    const kubeconfig = parse(readFileSync(file('kubeconfig'), 'utf8'));
    const ca = Buffer.from(kubeconfig.clusters[0].cluster['certificate-authority-data'], 'base64').toString();
    const forPods = ['configmap', 'kube-root-ca.crt', '-n', 'kube-system', '--kubeconfig', file('kubeconfig')];
    // The API server may be restarting once more, but its first answer counts.
    let published = '';
    await eventually(async () => {
      published = (await lab.get<{ data: Record<string, string> }>(...forPods)).data['ca.crt'] ?? '';
    });
    assert.ok(published.includes(ca.trim()), 'A pod that starts now gets the old CA.');
    assert.notEqual((await talosctl('old', 'version')).code, 0);
    assert.match((await flat('secrets', 'accept', '--yes')).output, /nothing to accept/);
    assert.match(output, /prox-ops shutdown && npx prox-ops start/);
    await lab.proxOps('shutdown', '--yes');
    await lab.proxOps('start');
    await lab.proxOps('health', '--wait');
    await lab.proxOps('status', '--exit-code');
    await lab.proxOps('plan', '--exit-code');
  });

  it('replaces a worker and a control plane with the new secrets', async () => {
    for (const node of ['lab-work-1', 'lab-ctrl-1']) await lab.proxOps('roll', '--yes', '--replace', node);
    await lab.proxOps('status', '--exit-code');
    assert.equal((await talosctl('new', 'version')).code, 0);
  });
});
