import { join } from 'node:path';
import { runContext } from '@prox-ops/operations/dist/runContext';
import { RunError } from '@pulumi/pulumi';
import { Cluster } from './components/cluster';
import { refuseTeardown } from './components/teardown';
import { load } from './config/load';
import { markNodes } from './config/marks';
import { narrowToTargets } from './config/narrowing';
import { oldBuild } from './config/oldBuild';
import { planCluster } from './config/plan';

const old = oldBuild(join(__dirname, '..'));
if (old !== undefined) throw new RunError(old);
refuseTeardown();
const { config, proxmoxToken, gitopsKey, cilium } = load();
const run = runContext();
const plan = markNodes(planCluster(config), run);
const described = narrowToTargets(plan, run.onlyNodes);
const cluster = new Cluster(config.cluster.name, {
  config,
  plan: described,
  proxmoxToken,
  cilium,
  gitopsKey,
  beforeKubernetes: run.beforeKubernetes,
});

/** Admin kubeconfig. Secret. */
export const kubeconfig = cluster.kubeconfig;
/** Admin talosconfig. Secret. */
export const talosconfig = cluster.secrets.talosconfig;
/** Facts about the cluster for the driver and CI. No secrets. */
export const clusterFacts = {
  name: config.cluster.name,
  endpoint: plan.endpoint,
  releases: config.releases,
  nodes: plan.nodes.map(({ name, role, vmId, host, address, release }) => ({
    name,
    role,
    vmId,
    host,
    address,
    release,
  })),
};
