import '@prox-ops/operations/runtime/requireNode';
import { join } from 'node:path';
import { RunError } from '@pulumi/pulumi';
import { Cluster } from './components/index';
import { oldBuild } from './config/run/oldBuild';

// Pulumi runs the compiled program in build/. Refuse one that is older than its sources.
const old = oldBuild(join(__dirname, '..'));
if (old !== undefined) throw new RunError(old);
const cluster = new Cluster();

export const { kubeconfig, talosconfig, facts: clusterFacts } = cluster;
