import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments, stringify } from 'yaml';
import { mapping, valueAt } from '../../../config/reading/values';
import { SystemDisk } from '../../../lab/talos/disk';
import { inventRelease } from '../../../lab/talos/invented-release';
import { setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { HandmadeLab, QUICK } from '../../support/handmade-lab';
import { useLab } from '../../support/lab-suite';
import { PUBLIC_CLUSTERS } from '../../support/public-clusters';
import { adoptUnnoticed, inLab } from '../../support/public-lab';

const VERSION = 'v1.15.0';
const SECRET = 'lighthouse-keeper-4711';

/* The release has a new document, a new field, and a new value of a known field. */
const beacon = (interval: string) => ({
  ...{ apiVersion: 'v1alpha1', kind: 'BeaconConfig', name: 'home' },
  ...{ interval, community: SECRET, relays: [] },
});
const FIELD = { machine: { features: { selfRepair: false } } };
const VALUE = { apiVersion: 'v1alpha1', kind: 'NetworkDefaultActionConfig', ingress: 'observe' };

function older(document: Record<string, unknown>) {
  if (document['kind'] === 'BeaconConfig') {
    if (!/^\d+m$/.test(String(document['interval'])))
      throw new Error('the interval of a beacon is a number of minutes');
    return undefined;
  }
  delete mapping(valueAt(document, ['machine', 'features']))['selfRepair'];
  return document['ingress'] === VALUE.ingress ? { ...document, ingress: 'accept' } : document;
}

function documentsOn({ lab }: EngineLab, node: string) {
  const hardware = lab.parts.proxmox.hardware(lab.parts.talos.byNode(node)?.vmid ?? 0) ?? assert.fail(node);
  const text = SystemDisk.of(hardware)?.configuration ?? assert.fail(node);
  return parseAllDocuments(text).map((one) => one.toJS());
}

function assertRuns(engine: EngineLab, node: string, interval: string): void {
  const documents = documentsOn(engine, node);
  const of = (kind?: string) => documents.find((one) => one.kind === kind);
  assert.deepEqual(
    [of('BeaconConfig'), of().machine.features.selfRepair, of(VALUE.kind)],
    [beacon(interval), false, VALUE],
  );
}

/** Builds two clusters of one node. */
export function testInventedTalos(): void {
  describe('a Talos release with settings that prox-ops has never seen', () => {
    before(() => inventRelease({ version: VERSION, older }));
    after(() => inventRelease(undefined));

    describe('in a new cluster', () => {
      const NODE = 'k8s-ctrl-1';
      const patch = (interval: string): void =>
        setKey(engine, `nodes.${NODE}.patches`, [beacon(interval), FIELD, VALUE]);
      const engine = useLab({ base: 152, nodes: [NODE] });

      before(async () => {
        setKey(engine, 'linstor', undefined);
        setKey(engine, 'releases.a.talos', VERSION);
        patch('5m');
        await engine.exits(0, 'up');
      });

      it('gets them in the first build', () => assertRuns(engine, NODE, '5m'));

      it('refuses a wrong value in the plan', async () => {
        patch('often');
        assert.match((await engine.exits(2, 'plan')).replaceAll(/\s+/g, ' '), /interval of a beacon is a number/);
      });

      it('proves a change of them with a boot', async () => {
        const bootId = () => engine.lab.parts.talos.byNode(NODE)?.bootId;
        const before = bootId();
        patch('9m');
        await engine.exits(0, 'roll', '--yes', ...QUICK);
        assertRuns(engine, NODE, '9m');
        assert.notEqual(bootId(), before);
      });
    });

    describe('in a cluster that was built by hand', () => {
      let lab: HandmadeLab;
      after(() => lab?.engine.close());

      it('is adopted as it is, and the text of its new document is encrypted', async () => {
        const kind = { ...PUBLIC_CLUSTERS.cloudInit, talos: VERSION, nodes: { ctrl: 'controlplane' as const } };
        lab = await HandmadeLab.start(153, inLab(kind));
        // The pinned talosctl cannot generate them.
        const [main, ...others] = documentsOn(lab.engine, 'ctrl');
        main.machine.features.selfRepair = false;
        const [file, [{ address }]] = [join(lab.folder, 'invented.yaml'), lab.spec.nodes];
        writeFileSync(file, [main, ...others, beacon('5m'), VALUE].map((one) => stringify(one)).join('---\n'));
        await lab.talosctl('apply-config', '--mode', 'no-reboot', '-f', file, '-e', address, '-n', address);

        await adoptUnnoticed(lab);
        const written = readFileSync(lab.engine.stackFile, 'utf8');
        for (const word of ['BeaconConfig', 'selfRepair: false', 'ingress: observe', 'relays: []'])
          assert.ok(written.includes(word), word);
        assert.ok(!written.includes(SECRET));
        assertRuns(lab.engine, 'ctrl', '5m');
      });
    });
  });
}
