import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { GuestConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { fileIn } from '@prox-ops/operations/dataDisk/holder';
import { schematicText } from '../../config/nodes/variants';
import { NAME, Project } from './project';
import { Range } from './range';
import type { Settings } from './settings';

export const CONTROL_PLANE = `${NAME}-ctrl-1`;
export const WORKER = `${NAME}-work-1`;

/** The suite's cluster: its project, and what Proxmox and Talos say about it. */
export class Cluster {
  readonly project: Project;
  /** A second project, which adopts the cluster. */
  readonly adopter: Project;
  readonly range: Range;
  readonly talosconfig: string;

  constructor(
    readonly settings: Settings,
    readonly api: ProxmoxClient,
    { folder, log, signal }: { folder: string; log: string; signal: AbortSignal },
  ) {
    this.project = new Project(join(folder, 'built'), settings, log, signal);
    this.adopter = new Project(join(folder, 'adopted'), settings, log, signal);
    this.range = new Range(api, settings.ids);
    this.talosconfig = join(folder, 'talosconfig');
  }

  get talos(): TalosCli {
    return new TalosCli(readFileSync(this.talosconfig, 'utf8'));
  }

  /** As the stack file describes it. */
  node(name = WORKER): { vmId: number; host: string; address: string } {
    return this.project.config.nodes[name] ?? assert.fail(`The stack file has no node ${name}.`);
  }

  async vm(name = WORKER): Promise<GuestConfig> {
    return (await this.api.configOf(this.node(name).vmId)) ?? assert.fail(`${name} has no VM.`);
  }

  async storage(): Promise<{ type: string; shared?: number }> {
    const all = await this.api.get<{ storage: string; type: string }[]>('/storage');
    return all.find(({ storage }) => storage === this.project.config.proxmox.storage) ?? assert.fail();
  }

  /** The id of the boot image at the factory. */
  async schematic(): Promise<string> {
    const body = schematicText(this.project.config, 'standard');
    const response = await fetch(`${this.settings.imageFactory}/schematics`, { method: 'POST', body });
    assert.ok(response.ok, `The image factory has answered with ${response.status}.`);
    return ((await response.json()) as { id: string }).id;
  }

  roll(...args: string[]): Promise<string> {
    return this.project.run('roll', '--yes', ...args);
  }

  /** Asserts what a change does to the worker's VM, and that the data disk comes back with its partitions. */
  async keepsData(vm: 'new VM' | 'same VM', change: () => Promise<unknown>): Promise<void> {
    const read = async () => {
      const { vmgenid, scsi1 } = await this.vm();
      return { vmgenid, volume: fileIn(scsi1), contents: await this.talos.dataDiskContents(this.node().address) };
    };
    const before = await read();
    assert.ok(before.volume && before.contents.length > 0, 'The worker has no formatted data disk.');
    await change();
    const after = await read();
    assert.equal(after.vmgenid === before.vmgenid ? 'same VM' : 'new VM', vm);
    assert.deepEqual([after.volume, after.contents], [before.volume, before.contents]);
    await this.assertNoSpareDisk();
  }

  /** No VM depends on its template, and no copy of a template is left. */
  private async assertNoSpareDisk(): Promise<void> {
    for (const { vmid } of await this.range.vms())
      assert.doesNotMatch(JSON.stringify(await this.api.configOf(vmid)), /base-\d+-disk-\d+\/|next-disk|awaits-disk/);
    const { unused0, ...attached } = await this.vm();
    assert.equal(unused0, undefined);
    for (const { vmid, volid } of await this.range.volumes())
      if (vmid === this.node().vmId) assert.ok(JSON.stringify(attached).includes(volid), `${volid} is left over.`);
  }
}
