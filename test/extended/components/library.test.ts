import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations';
import * as pulumi from '@pulumi/pulumi';
import { Cluster } from '../../../components/index';
import { rawStack, REPOSITORY } from '../../support/stack-files';
import { restoredEnvironment } from '../../tools/fakes';
import { TOKEN } from '../../components/support/recording';

const valueOf = <T>(output: pulumi.Output<T>) => new Promise<T>((resolve) => output.apply(resolve));

describe('the library', () => {
  restoredEnvironment();
  let created: pulumi.runtime.MockResourceArgs[];

  beforeEach(async () => {
    created = [];
    await pulumi.runtime.setMocks({
      newResource(args) {
        created.push(args);
        return { id: args.name, state: args.inputs };
      },
      call: ({ inputs }) => ({ ...inputs, machineConfiguration: 'version: v1alpha1' }),
    });
    const raw = rawStack(join(REPOSITORY, 'Pulumi.prod.yaml'));
    const cilium = { ...(raw.cilium as object), values: join(REPOSITORY, 'cilium.yaml') };
    const home = { ...raw, cilium, cluster: { ...(raw.cluster as object), name: 'home' } };
    pulumi.runtime.setAllConfig(
      Object.fromEntries(Object.entries(home).map(([key, value]) => [`prox-ops:${key}`, JSON.stringify(value)])),
    );
    process.env.PROXMOX_VE_API_TOKEN = TOKEN;
  });

  afterEach(async () => {
    await pulumi.runtime.disconnect();
    pulumi.runtime.setAllConfig({});
  });

  it('can be imported without a stack, also from an ES module', () => {
    const code = `import { Cluster } from 'prox-ops'; console.log(typeof Cluster, Error.stackTraceLimit)`;
    const options = { cwd: REPOSITORY, env: {}, encoding: 'utf8' } as const;
    assert.equal(execFileSync(process.execPath, ['--input-type=module', '-e', code], options), 'function 10\n');
  });

  it("is not what Pulumi runs for the package's folder: an empty program would delete the cluster", () => {
    const { exports } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
    assert.equal(exports['.'].default, './build/index.js');
  });

  it('runs the example that lists the nodes', async () => {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- it runs when it is loaded
    const { hosts } = require('../../../docs/examples/hosts');
    assert.match(await valueOf(hosts), /^([\d.]+ k8s-[\w-]+(\n|$)){15}$/);
  });

  it('refuses arguments that would rename the machines, or be ignored', () => {
    assert.throws(() => new Cluster('other'), /"other" .* "home"/);
    assert.throws(() => new Cluster('home', { workers: 3 } as never), /workers .* stack file/);
    const parent = new pulumi.ComponentResource('my:index:Site', 'site');
    assert.throws(() => new Cluster('home', {}, { parent } as never), /cannot have a parent/);
  });

  it('does not fall back to the cluster in ~/.kube/config before etcd is restored', async () => {
    Object.assign(process.env, runEnvironment({ beforeKubernetes: true }));
    await valueOf(new Cluster().kubernetesOptions.provider!.urn);
    assert.match(JSON.stringify(created.find(({ name }) => name === 'home-applications')?.inputs), /kind: Config/);
  });
});
