import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import type { ClusterPlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { StackFileEdit } from '../../driver/stack/stackFile';
import { nodeName } from './adopted/shapes';
import { frozen } from './frozen';
import { product, ROOT } from './product';
import { changesSettings, type RollRequest, type SettingsMethod } from './request';

const { planCluster } = product('build/config/plan');
const { checkStackText } = product('build/driver/stack/stackDocument');
const { requireValid } = product('build/driver/stack/stackFile');
const { withValue } = product('build/driver/stack/yamlEdit');

const TEXT = readFileSync(join(ROOT, 'test/simulation/stack.yaml'), 'utf8');
const IN_PLACE = { upgrade: 'talos: v1.12.5, kubernetes: v1.34.1', kubernetes: 'talos: v1.12.4, kubernetes: v1.34.2' };

/** The host that is drained. */
export const HOST = 'loki';

/** By text. All simulated processes share them. */
const parsed = new Map<string, { config: StackConfig; plan: ClusterPlan }>();

/** The stack file in memory. At first, it describes the cluster as it runs. */
export class StackFile {
  text = TEXT;
  /** Of a run's copy: the file that people edit. */
  private saved: StackFile | undefined;

  constructor({
    method,
    manual,
    oneControlPlane,
    nodes,
    metal = [],
    alwaysEvacuate,
    ownInstallers,
    newestTalos,
    storages,
  }: RollRequest) {
    if (method === 'upgrade' || method === 'kubernetes') {
      this.edit(/b: \{ talos.*\}/, `b: { ${IN_PLACE[method]} }`);
      this.edit('strategy: replace', 'strategy: in-place');
    }
    if (ownInstallers) {
      const images = 'images: { standard: { installer: registry.example.org/build-$1:v1.12.4 } }';
      this.edit(/\b([ab]): \{ talos.*\}/g, `$1: { talos: v1.12.4, kubernetes: v1.34.1, ${images} }`);
      this.edit('strategy: in-place', 'strategy: auto');
    }
    if (newestTalos) {
      this.edit(/a: \{ talos.*\}/, 'a: { talos: v1.15.0, kubernetes: v1.38.0 }');
      this.edit(/b: \{ talos.*\}/, 'b: { talos: v1.15.1, kubernetes: v1.38.0 }');
    }
    if (changesSettings(method) || method === 'history') this.edit('strategy: replace', 'strategy: auto');
    if (method === 'history') {
      this.edit(/b: \{ talos.*\}/, 'b: { talos: v1.12.3, kubernetes: v1.34.1 }');
      this.edit('  prox-ops:talos:\n', '$&    contract: v1.12\n');
    }
    if (storages) this.spread(storages);
    if (method === 'host') {
      this.edit(/^( +- \{ name: )thor(.*\n)/m, `$&$1${HOST}$2`);
      for (const node of nodes) this.edit(new RegExp(`( ${node}: .*host: )\\w+`), `$1${HOST}`);
    }
    for (const node of metal) {
      const disks = node.startsWith('w') ? '[/dev/sdb]' : '[]';
      const mac = `mac: '02:00:00:00:0${node.startsWith('w') ? 1 : 0}:0${node.slice(1)}'`;
      const keys = `${mac}, metal: {installDisk: /dev/sda, dataDisks: ${disks}}, uuid: 00000000-0000-4000-8000-000000000$2`;
      this.edit(new RegExp(`( ${node}: .*)vmId: (\\d+), host: \\w+`), `$1${keys}`);
    }
    if (!this.text.includes('vmId')) this.edit(/^ {2}prox-ops:(proxmox|roles):\n( {4}.*\n)+/gm, '');
    if (alwaysEvacuate) this.edit('guardEnabled: true', '$&\n    alwaysEvacuate: true');
    if (manual) this.edit('strategy:', 'rollback: manual, strategy:');
    if (oneControlPlane) this.edit(/^ +c[23]:.*\n/gm, '');
    this.text = this.text.replaceAll(/(?<=^ +)[cw]\d(?=:)/gm, (name) => nodeName(storages?.adopted, name));
  }

  /** Unless it is large, each of three hosts has a control plane and a worker, and a fourth one is free. */
  private spread({ system, data, isLarge }: NonNullable<RollRequest['storages']>): void {
    const host = (name: string): string =>
      `      - { name: ${name}, memory: 262144, cores: 64, bridges: [vmbr0], storages: [${[...new Set(['local', system, data])].join(', ')}] }\n`;
    this.edit(/( +- \{ name: .*\n)+/, ['odin', 'thor', ...(isLarge ? [] : [HOST, 'frey'])].map(host).join(''));
    this.edit(
      / storage: ceph\n( +)dataStorage: local/,
      ` storage: ${system}\n$1dataStorage: ${data}\n$1backupDataDisks: true`,
    );
    if (isLarge) return;
    this.edit(/( [cw]3: .*host: )\w+/g, `$1${HOST}`);
    this.edit(/^ +(w4|b): \{.*\n/gm, '');
  }

  /** The copy that a run reads, as in config/reading/keptFiles.ts. What the run writes reaches both. */
  kept(): StackFile {
    const copy = new StackFile({ nodes: [] });
    copy.text = this.text;
    copy.saved = this;
    return copy;
  }

  changeSettings(method: SettingsMethod): void {
    if (method === 'restart') return this.edit(/memory: \d+, disk/g, 'memory: 12288, disk');
    const machine = { apply: '', drain: 'network: { searchDomains: [home.arpa] }', staged: 'env: { TZ: UTC }' }[method];
    const env = machine && `cluster: [{ machine: { ${machine} } }], `;
    const patches = `{ ${env}controlplane: [{ cluster: { apiServer: { extraArgs: { v: '2' } } } }] }`;
    this.edit('  prox-ops:talos:\n', `$&    kubelet: { extraArgs: { max-pods: '200' } }\n    patches: ${patches}\n`);
  }

  read(): { config: StackConfig; plan: ClusterPlan } {
    const known = parsed.get(this.text);
    if (known) return known;
    const config = frozen(requireValid(checkStackText(this.text), 'the stack file'));
    // Histories hardly ever have the same text.
    if (parsed.size > 500) parsed.clear();
    parsed.set(this.text, { config, plan: planCluster(config) });
    return this.read();
  }

  edit(old: string | RegExp, text: string): void {
    this.text = this.text.replace(old, text);
  }

  /** @throws CommandError if the result would be invalid. */
  write(edits: StackFileEdit[]): void {
    const edit = (text: string, [[section, ...keys], value]: StackFileEdit): string =>
      withValue(text, ['config', `prox-ops:${section}`, ...keys], value);
    const text = edits.reduce(edit, this.text);
    if (!parsed.has(text)) requireValid(checkStackText(text), 'the stack file');
    this.text = text;
    orUndefined(() => this.saved?.write(edits));
  }
}
