import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { Phase } from '../../driver/run/phases';
import { FAULTS, type FaultName } from '../../lab/world/faults';
import { killAt, planMove, release } from './engine-cluster';
import type { EngineLab } from './engine-lab';
import { phaseOf } from './run-events';

/** The node in the runbooks' commands. */
export const NODE = 'k8s-work-2';
/** VMs of the control planes other than the one that the runbooks' commands use. */
const OTHERS = [8002, 8003];
const RELEASES = ['v1.12.4', 'v1.12.5'] as const;

interface Scene {
  begin: () => void | Promise<void>;
  /** Not needed when the runbook's commands fix it. */
  end?: () => void | Promise<void>;
}

/** Creates the situation that a runbook is for: a fault of the lab, or something that people or power cuts do. */
export class Scenes {
  private name = '';
  private copies = 0;
  private stay = (): void => undefined;
  private readonly scenes: Record<string, Scene> = {
    '': { begin: () => undefined },
    'killed before the VM was deleted': { begin: () => this.killed('evacuate') },
    'killed after the VM was deleted': { begin: () => this.killed('create VM') },
    'killed while it held the state lock': { begin: () => this.killed('preflight') },
    'on a release with a problem': { begin: () => this.replaced() },
    'two control planes are off': { begin: () => this.power('stop'), end: () => this.power('start') },
    'replicas must move, and the pools are full': { begin: () => this.noRoom(), end: () => this.endNoRoom() },
    'a replica is disconnected': {
      begin: () => this.fault(`resource-faulty ${this.withReplica()}`).begin(),
      end: () => this.fault('resource-faulty').end?.(),
    },
  };

  constructor(private readonly engine: EngineLab) {}

  /** Ends the current scene, waits until the cluster has recovered from it, and begins another. '' is a healthy lab. */
  async change(name: string): Promise<void> {
    if (name === this.name) return;
    const { end } = this.scene(this.name);
    if (end) {
      await end();
      await this.engine.exits(0, 'health', '--wait');
    }
    this.name = name;
    await this.scene(name).begin();
  }

  /** The variables that the runbooks' commands use. Each export of the secrets gets a new file. */
  variables(commands: string): Record<string, string> {
    if (commands.includes('secrets export "$COPY"')) this.copies++;
    const { project, lab } = this.engine;
    const controlPlane = lab.status().machines.find(({ node }) => node === 'k8s-ctrl-1')?.address ?? '';
    return {
      COPY: join(project, `copy-${this.copies}.yaml`),
      NODE,
      CONTROL_PLANE: controlPlane,
      PREVIOUS: this.otherRelease(),
      KUBERNETES: 'v1.34.1',
      VERSION: RELEASES[1],
      // Back to the release of the first build, which most nodes have never left.
      PATCH: RELEASES[0],
      TALOSCONFIG: join(project, 'talosconfig'),
      KUBECONFIG: join(project, 'kubeconfig'),
    };
  }

  private scene(name: string): Scene {
    return this.scenes[name] ?? this.fault(name);
  }

  private fault(text: string): Scene {
    const [name = '', subject] = text.split(' ');
    const { faults } = this.engine.lab;
    assert.ok(name in FAULTS, `expected a scene or a fault, found '${text}'`);
    const usual = FAULTS[name as FaultName].scope === 'node' ? NODE : '';
    return {
      begin: () => {
        faults.set(name, subject ?? usual);
      },
      end: () => {
        faults.clear(name);
      },
    };
  }

  /** Replicas stay on a data disk, unless its node moves to another host. */
  private noRoom(): void {
    this.stay = planMove(this.engine, this.withReplica() ?? NODE);
    this.engine.lab.faults.set('evacuation-no-capacity');
  }

  private endNoRoom(): void {
    this.stay();
    this.engine.lab.faults.clear('evacuation-no-capacity');
  }

  /** A node with a replica. A node that was just replaced may have none. */
  private withReplica(): string | undefined {
    const replicas = this.engine.lab.parts.linstor.summary();
    return replicas.find(({ diskful }) => diskful)?.node;
  }

  /** Starts a replacement of the node and kills it when the phase begins. */
  private async killed(phase: Phase): Promise<void> {
    await this.makeStale();
    await killAt(this.engine, phaseOf(NODE, phase), 'roll', '--yes', '--strategy', 'replace', '--nodes', NODE);
  }

  private async replaced(): Promise<void> {
    await this.makeStale();
    const roll = await this.engine.proxOps('roll', '--yes', '--strategy', 'replace', '--nodes', NODE);
    assert.equal(roll.code, 0, roll.output);
  }

  /** Activates a release that the node does not run. */
  private makeStale(): Promise<void> {
    const runs = this.engine.lab.status().machines.find(({ node }) => node === NODE)?.talos;
    return release(this.engine, RELEASES.find((candidate) => candidate !== runs) ?? RELEASES[0]);
  }

  private power(action: 'start' | 'stop'): void {
    for (const vmId of OTHERS) this.engine.lab.parts.proxmox.byHand[action](vmId);
  }

  private otherRelease(): string {
    const file = parse(readFileSync(this.engine.stackFile, 'utf8')) as {
      config: { 'prox-ops:releases': { active: 'a' | 'b' } & Partial<Record<'a' | 'b', { talos: string }>> };
    };
    const releases = file.config['prox-ops:releases'];
    return releases[releases.active === 'a' ? 'b' : 'a']?.talos ?? '';
  }
}
