import { setTimeout } from 'node:timers/promises';
import { plannedNode } from '../../lab/daemon/service';
import type { Tasks } from '../../lab/proxmox/tasks';
import { readCertificate } from '../../driver/features/init/certificate';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import type { Step } from './steps';

export interface LabTarget {
  /** What the owner of a Proxmox would set. */
  variables: NodeJS.ProcessEnv;
  /** Lets the lab's safety monitor judge a step. */
  monitored: (step: Step) => Step;
  close: () => Promise<void>;
}

/** The next step reboots the only control plane, which is a violation for the monitor. */
const JUDGED = ['replace with a data disk', 'killed at the disk swap'];

/** The lab renames a disk at once, which leaves no time to kill a run between the requests of a disk swap. */
function endDiskMovesLate(tasks: Tasks): void {
  const fork = tasks.fork.bind(tasks);
  tasks.fork = (about, work) =>
    fork(about, async (task) => {
      await work(task);
      if (about.type === 'qmmove') await setTimeout(2000);
    });
}

/** Four emulated hosts with Ceph. */
export async function startLabTarget(): Promise<LabTarget> {
  // Without these nodes, the lab adds no workloads: the cluster stays as it was built.
  const nodes = ['a node that is never built'];
  const inventory = { ceph: ['baldar', 'heimdall', 'odin', 'thor'] };
  const engine = await EngineLab.start({ base: 198, nodes, withoutStackFile: true, inventory });
  const { parts, world, monitor } = engine.lab;
  const { roles } = parts.proxmox.site.access;
  roles.set('ProxOps', [...(roles.get('ProxOps') ?? []), 'Sys.Console']);
  endDiskMovesLate(parts.proxmox.site.tasks);
  const variables = engine.lab.processEnvironment();
  const { certificate } = await readCertificate(variables.PROXMOX_VE_ENDPOINT ?? '');
  return {
    variables: {
      ...variables,
      PROX_OPS_TEST_ENDPOINT: variables.PROXMOX_VE_ENDPOINT,
      PROX_OPS_TEST_TOKEN: variables.PROXMOX_VE_API_TOKEN,
      PROX_OPS_TEST_FINGERPRINT: certificate.fingerprint256,
      PROX_OPS_TEST_IDS: '7000-7009',
      PROX_OPS_TEST_ADDRESS: world.network.map('10.20.67.20'),
      PROX_OPS_TEST_IMAGE_FACTORY: world.network.imageFactoryUrl,
      PROX_OPS_TEST_ALLOW: 'drain,ha',
    },
    monitored: (step) => ({
      ...step,
      run: async (cluster) => {
        await step.run(cluster);
        if (step.title === 'build') monitor.arm(parts.talos.running().map(plannedNode));
        if (JUDGED.includes(step.title)) await assertInvariants(engine);
      },
    }),
    close: () => engine.close(),
  };
}
