import { join } from 'node:path';
import type { Target } from './context.js';

/** One command of the demo. It runs with the lab's environment in the project directory. */
export interface DemoStep {
  title: string;
  command: [program: string, ...args: string[]];
}

/** The Talos release that the demo rolls out. */
const NEXT_RELEASE = 'v1.14.8';

/** Builds the cluster, waits until it is ready, then replaces every node with the next release. */
export function demoSteps({ name }: Target, projectDirectory: string): DemoStep[] {
  const proxOps = (...args: string[]): DemoStep['command'] => [
    process.execPath,
    join(projectDirectory, 'driver', 'bin', 'prox-ops.js'),
    ...args,
  ];
  return [
    { title: 'Build the cluster', command: proxOps('up') },
    {
      title: 'Wait until every node and workload is ready',
      command: proxOps('lab', 'monitor', '--wait', '--name', name),
    },
    { title: `Select Talos ${NEXT_RELEASE}`, command: proxOps('release', NEXT_RELEASE) },
    { title: 'Replace every node, one by one', command: proxOps('roll', '--yes') },
  ];
}
