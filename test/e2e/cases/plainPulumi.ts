import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import { projectName } from '../../../driver/engine/project/backend';
import { savedAccess } from '../../../config/run/savedAccess';
import { readCertificate } from '../../../driver/features/init/certificate';
import { SHORT_WATCH } from '../../../lab/inventory/project';
import { generations, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { readPage } from '../../support/manual';

const PROX_OPS = 'node_modules/.bin/prox-ops';
const PROJECT_FILES = ['Pulumi.yaml', 'index.ts', 'tsconfig.json'];
/** The lab's tools and their settings. A user's shell has no state, token or certificate. */
const KEPT =
  /^(HOME|XDG_STATE_HOME|PATH|GOGC|GOMEMLIMIT|PROX_OPS_(TOOLS_\w+|CACHE|PLUGIN_POLL_MS)|PULUMI_(HOME|SKIP_\w+|DISABLE_\w+))$/;

/**
 * Needs a folder in a Git repository, in which prox-ops is installed. Leaves a project that `init` made, and a cluster with only a
 * control plane, whose second release is Talos v1.14.7.
 */
export function testPlainPulumi(engine: EngineLab, project: () => string): void {
  describe('with plain pulumi', () => {
    let folder: string;

    async function shell(script: string): Promise<string> {
      const kept = Object.entries(engine.lab.processEnvironment()).filter(([name]) => KEPT.test(name));
      const clean = ['-i', '-C', folder, ...kept.map(([name, value]) => `${name}=${value}`)];
      const { code, output } = await engine.runWith({}, 'env', ...clean, 'sh', '-ec', script);
      assert.equal(code, 0, output);
      return output;
    }

    before(() => void (folder = project()));

    it('gets its program back from init --project-only', async () => {
      const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = engine.lab.processEnvironment();
      const { fingerprint256 } = (await readCertificate(new URL(endpoint).origin)).certificate;
      writeFileSync(join(folder, 'token'), token, { mode: 0o600 });
      const site = `--proxmox ${endpoint} --fingerprint ${fingerprint256} --token-file token`;
      const factory = `--image-factory ${engine.lab.world.network.imageFactoryUrl}`;
      await shell(
        `${PROX_OPS} init --yes ${site} ${factory} --talos v1.14.6 --control-planes 1 --workers 0 && rm token`,
      );
      const texts = () => PROJECT_FILES.map((name) => readFileSync(join(folder, name), 'utf8'));
      const written = texts();
      for (const name of PROJECT_FILES) rmSync(join(folder, name));
      await shell(`${PROX_OPS} init --project-only`);
      assert.deepEqual(texts(), written);
    });

    it('builds a cluster with DHCP and IPv6 after one line, which has no secret', async () => {
      const file = join(folder, 'Pulumi.home.yaml');
      const text = parseDocument(readFileSync(file, 'utf8'));
      const at = (key: string) => ['config', ...`prox-ops:${key}`.split('.')];
      // The lab's DHCP server reads the address from the MAC.
      const bytes = String(text.getIn(at('nodes.home-ctrl-1.address')))
        .split('.')
        .map(Number);
      const mac = [2, 0, ...bytes].map((byte) => byte.toString(16).padStart(2, '0').toUpperCase()).join(':');
      const ipv6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112' };
      const values = { rollout: SHORT_WATCH, 'cluster.dhcp': true, 'cluster.ipv6': ipv6, 'nodes.home-ctrl-1.mac': mac };
      for (const [key, value] of Object.entries(values)) text.setIn(at(key), value);
      writeFileSync(file, text.toString());

      const temporary = join(dirname(engine.project), 'tmp');
      mkdirSync(temporary);

      const output = await shell(
        `export TMPDIR=${temporary}; eval "$(${PROX_OPS} env)"; env; pulumi up --yes --skip-preview | cat; ls $TMPDIR >left; ${PROX_OPS} status`,
      );

      assert.deepEqual(Object.keys(generations(engine)), ['home-ctrl-1']);
      assert.match(output, /^PULUMI_STACK=home$/m);
      assert.doesNotMatch(readFileSync(join(folder, 'left'), 'utf8'), /kubeconfig|prox-ops-secret/);
      const passphrase = readFileSync(savedAccess(folder, 'home').passphrase, 'utf8').trim();
      const token = engine.lab.processEnvironment().PROXMOX_VE_API_TOKEN ?? '';
      for (const secret of [token.split('=')[1]!, passphrase]) assert.ok(!output.includes(secret));

      await shell(`${PROX_OPS} health && ${PROX_OPS} kubeconfig home.yaml`);
      const subnets = await shell('kubectl --kubeconfig home.yaml get nodes -o jsonpath={..podCIDRs}');
      assert.match(subnets, /"10\.42\.\d+\.0\/24","fd00:42:/);
    });

    it('refuses a state of a newer format, and does not write its own version into it', async () => {
      const file = join(savedAccess(folder, 'home').state, '.pulumi/stacks', projectName(folder)!, 'home.json');
      const before = readFileSync(file, 'utf8');
      writeFileSync(file, before.replace(/"stateVersion":\d+/, '"stateVersion":1000'));
      const output = await shell(`eval "$(${PROX_OPS} env)"; ! pulumi up --yes --skip-preview`);
      assert.match(output, /The state is from a newer release of prox-ops/);
      assert.match(readFileSync(file, 'utf8'), /"stateVersion":1000/);
      writeFileSync(file, before);
    });

    it('still manages the cluster after git clean', async () => {
      await shell('rm left home.yaml && git add -A && git clean -xdfq -e node_modules');
      assert.match(await shell(`${PROX_OPS} status`), /home-ctrl-1/);
    });

    it("runs the README's three commands while a release is pending", async () => {
      const [block = ''] = /^pulumi up [^`]+/m.exec(readPage('../README.md')) ?? [];
      const [up, roll, check] = block.split('\n').map((line) => line.replace(/ *#.*/, ''));
      const run = (script: string) => shell(`eval "$(${PROX_OPS} env)"; ${script}`);
      const running = () => talosVersions(engine)['home-ctrl-1'] ?? '';
      const release = running().replace(/\d+$/, (patch) => String(Number(patch) + 1));

      await run(`${PROX_OPS} release ${release} && ${check}`);
      assert.notEqual(running(), release);
      // Without a terminal, --yes answers the confirmation prompt.
      await run(`${roll} --yes`);
      assert.equal(running(), release);
      assert.match(await run(`${up} --yes --expect-no-changes`), /unchanged/);
    });
  });
}
