import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bootConfiguration } from '../../../../config/nodes/bootConfiguration';
import { describeMachine, planCluster } from '../../../../config/plan';
import { validate } from '../../../../config/validate';
import { NODE_READY_TYPE, VM_TYPE } from '../../../../driver/engine/state/state';
import { undecidedIn } from '../../../../driver/engine/vms/manualChanges';
import { ownInstaller, ownRelease, smallStack } from '../../../support/small-stack';

describe('notes that pulumi refresh has read from a VM whose node has an encrypted file', () => {
  let workDir: string;
  before(() => void (workDir = mkdtempSync(join(tmpdir(), 'undecided-'))));
  after(() => rmSync(workDir, { recursive: true }));

  const talosWith = (content: unknown) => ({
    patches: { cluster: [{ machine: { files: [{ op: 'create', path: '/var/key', content }] } }] },
  });
  const configWith = (content: unknown) =>
    validate(smallStack({ talos: talosWith(content), releases: { active: 'a', a: ownRelease('a') } }));

  /** The VM was created with the text `first` in that file. @returns what the engine must ignore. */
  async function ignoredWith(text: string): Promise<unknown> {
    const [built, encrypted] = [configWith('first'), { secure: 'v1:abc' }];
    const { first } = planCluster(built);
    const own = describeMachine(first.release, ownInstaller('a'), bootConfiguration(built, first));
    const urn = `urn:pulumi:home::prox-ops::prox-ops:node:TalosNode$${VM_TYPE}::c1-vm`;
    const parent = 'urn:pulumi:home::prox-ops::prox-ops:node:TalosNode::c1';
    const entries = [
      {
        type: VM_TYPE,
        urn,
        parent,
        inputs: { description: `${own}\n\nIn the cellar.` },
        propertyDependencies: { name: [] },
      },
      { type: NODE_READY_TYPE, urn: 'ready', inputs: { hardware: {} } },
    ];
    const file = { config: { 'prox-ops:talos': talosWith(encrypted) } };
    writeFileSync(join(workDir, 'Pulumi.home.yaml'), JSON.stringify(file));
    const ports = {
      readStackFile: async () => configWith(encrypted),
      configWithoutCli: async () => ({ 'prox-ops:talos': { value: JSON.stringify(talosWith(text)), secret: true } }),
    };
    const stack = { name: 'home', workspace: { workDir, envVars: {} }, ports };
    const { nodes } = await undecidedIn(stack as never, { resources: () => entries, ofNode: () => entries } as never);
    return nodes?.['c1']?.found?.undecided;
  }

  it('are no reason to replace it', async () => assert.deepEqual(await ignoredWith('first'), ['description']));

  it('hide no edit of that file', async () => assert.deepEqual(await ignoredWith('second'), []));
});
