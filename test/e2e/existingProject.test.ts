import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readCertificate } from '../../driver/features/init/certificate';
import { productionInventory } from '../../lab/inventory/production';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { generations, setKey } from '../support/engine-cluster';
import { PROXMOX, stackIn, STATE, withNpm } from '../support/installedPackage';
import { useLab } from '../support/lab-suite';
import { section } from '../support/manual';
import { testNetwork } from '../support/network';
import { NPM_12, pathWithNpm } from '../support/nodePrograms';
import { proposedLines, writePulumiTemplate } from '../support/pulumiTemplate';
import { Scripts } from '../support/script';
import { REPOSITORY } from '../support/stack-files';
import { testExamples } from './cases/examples';

const BASE = 223;
const SUCCESS = /cluster is ready|is built/;

/** Each test continues the one before. */
describe("prox-ops in a project from Pulumi's TypeScript template", () => {
  const inventory = { hosts: productionInventory(testNetwork(BASE)).hosts.slice(0, 1) };
  // Without its nodes, the lab adds no workloads.
  const engine = useLab({ base: BASE, nodes: ['never built'], withoutStackFile: true, inventory });
  let folder: string;
  let lines: string[];

  function start(...command: string[]) {
    const PATH = pathWithNpm(NPM_12, engine.lab.processEnvironment().PATH);
    const unset = [...STATE, ...PROXMOX].flatMap((name) => ['-u', name]);
    return engine.start('env', ['-C', folder, ...unset, ...command], { PATH });
  }

  async function exits(expected: number, ...command: string[]): Promise<string> {
    const { code, output } = await engine.finished(start('npx', '--no', '--', ...command));
    assert.equal(code, expected, output);
    return output;
  }

  before(async () => {
    folder = join(dirname(engine.project), 'mine');
    mkdirSync(folder);
    writePulumiTemplate(folder);
    await withNpm(NPM_12, folder, `npm install\nnpm pack '${REPOSITORY}' --silent\nnpm install ./prox-ops-*.tgz`);
  });

  it('says in init what the program needs', async () => {
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = engine.lab.processEnvironment();
    const { fingerprint256 } = (await readCertificate(new URL(endpoint).origin)).certificate;
    writeFileSync(join(folder, 'token'), token, { mode: 0o600 });
    const site = ['--proxmox', endpoint, '--fingerprint', fingerprint256, '--token-file', 'token'];
    const cluster = '--control-planes 1 --workers 0 --talos v1.14.7'.split(' ');
    site.push('--image-factory', engine.lab.world.network.imageFactoryUrl);
    lines = proposedLines(await exits(0, 'prox-ops', 'init', '--yes', ...site, ...cluster));
    assert.equal(lines.length, 3);
    setKey(stackIn(folder), 'rollout', SHORT_WATCH);
  });

  it('refuses up while the program has no cluster', async () => {
    const output = await exits(2, 'prox-ops', 'up');
    assert.match(output, /program creates no cluster/);
    assert.doesNotMatch(output, SUCCESS);
  });

  it('names the image factory while it is down', async () => {
    const runtime = /^runtime: .*/m.exec(section('library.md', 'An existing project'))![0];
    writeFileSync(join(folder, 'Pulumi.yaml'), `name: mine\n${runtime}\n`);
    appendFileSync(join(folder, 'index.ts'), lines.slice(0, 2).join(''));
    const { images } = engine.lab.parts;
    await images.close();
    assert.match(await exits(1, 'prox-ops', 'up').finally(() => images.start()), /request to the image factory failed/);
  });

  it('reports no ready cluster while the program lacks the exports', async () => {
    const output = await exits(1, 'prox-ops', 'up');
    assert.match(output, /does not export its credentials/);
    assert.doesNotMatch(output, SUCCESS);
  });

  it('finishes with the exports, and keeps the machine', async () => {
    const before = generations(engine);
    appendFileSync(join(folder, 'index.ts'), lines[2]!);
    await exits(0, 'prox-ops', 'up');
    await exits(0, 'prox-ops', 'health');
    assert.deepEqual(generations(engine), before);
  });

  testExamples(engine, new Scripts(engine, () => folder, start), { folder: () => folder, exits });
});
