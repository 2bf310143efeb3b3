import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { adoptCommand } from '../../../../driver/cli/commands/adopt';
import { obstaclesOf } from '../../../../driver/features/adopt/obstacles';
import type { OmniEvidence } from '../../../../driver/features/adopt/omni';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from '../backup/sample';

const URL = 'https://omni.example.org:8090/?jointoken=Zq7pw91xKd3';
const NODE = { role: 'controlplane', ready: true, talos: 'v1.13.8', kubernetes: 'v1.36.3' } as const;

const obstacles = (evidence: OmniEvidence): string =>
  obstaclesOf([
    { ...NODE, name: 'cp' },
    { ...NODE, name: 'work', role: 'worker', ...evidence },
  ]).join('\n');

describe('a cluster of Omni', () => {
  const root = emptyProject();
  restoredEnvironment();

  const SIGNS: Record<string, OmniEvidence> = {
    'its document': { documents: [{ kind: 'SideroLinkConfig', apiUrl: URL }] },
    'an argument of its image': { kernelArgs: [`siderolink.api=${URL}`] },
    'an argument of its installer': {
      documents: [{ machine: { install: { extraKernelArgs: [`siderolink.api=${URL}`] } } }],
    },
    'its tunnel': { links: [{ name: 'eth0' }, { name: 'siderolink' }] },
    'its endpoint': {
      documents: [{ cluster: { controlPlane: { endpoint: 'https://[fdae:41e4:649b:9303::1]:10000' } } }],
    },
  };
  for (const [sign, evidence] of Object.entries(SIGNS))
    it(`is not adopted if one node has ${sign}`, () => {
      assert.match(obstacles(evidence), /^Omni manages this cluster: work has /);
      assert.doesNotMatch(obstacles(evidence), /Zq7pw/);
    });

  it('is not one that only sends its events somewhere', () => {
    const documents = [{ kind: 'EventSinkConfig', endpoint: '10.0.0.9:8090' }];
    assert.equal(obstacles({ documents, kernelArgs: ['talos.events.sink=10.0.0.9:8090'] }), '');
  });

  it("is refused for Omni's talosconfig, before any request and any file", async () => {
    writeFileSync(join(root.directory, 'Pulumi.yaml'), 'name: prox-ops\nruntime: nodejs\n');
    const talosconfig = join(root.directory, 'talosconfig');
    const context = { endpoints: ['https://127.0.0.1:1'], auth: { siderov1: { identity: 'me@example.org' } } };
    writeFileSync(talosconfig, JSON.stringify({ context: 'omni', contexts: { omni: context } }));
    process.env = { PATH: process.env.PATH, XDG_STATE_HOME: join(root.directory, 'state') };
    await assert.rejects(adoptCommand({ cwd: root.directory, stack: 'home', talosconfig }), {
      exitCode: 2,
      message: /^Omni manages this cluster: its talosconfig/,
    });
    assert.deepEqual(readdirSync(root.directory), ['Pulumi.yaml', 'talosconfig']);
  });
});
