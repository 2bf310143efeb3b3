import { NEWEST } from '../real/site.js';
import type { Target } from './context.js';
import { proxOps } from './in-lab.js';

/** One command of the demo. It runs with the lab's environment in the project directory. */
export interface DemoStep {
  title: string;
  command: string[];
  /** Its standard output is dropped. */
  isQuiet?: boolean;
}

/** The Talos release that the demo rolls out. */
const NEXT_RELEASE = 'v1.15.0';

/** Builds the cluster, waits until it is ready, then replaces every node with the next release of Talos. */
export function demoSteps({ name }: Target, kubernetes: string): DemoStep[] {
  return [
    { title: 'Build the cluster', command: proxOps('up') },
    {
      title: 'Wait until every node and workload is ready',
      command: proxOps('lab', 'monitor', '--wait', '--name', name),
      // It prints the table of invariants, with which the demo ends anyway.
      isQuiet: true,
    },
    { title: `Select Talos ${NEXT_RELEASE}`, command: proxOps('release', NEXT_RELEASE, '--kubernetes', kubernetes) },
    { title: 'Replace every node, one by one', command: proxOps('roll', '--yes') },
  ];
}

/** The same on real machines, from `init` on, with a new version of both Talos and Kubernetes. */
export function realDemoSteps({ name }: Target): DemoStep[] {
  const { talos, kubernetes } = NEWEST;
  const lab = (verb: string, ...args: string[]): string[] => proxOps('lab', verb, '--name', name, ...args);
  return [
    { title: 'Describe the cluster', command: lab('init', '--control-planes', '3', '--workers', '2') },
    { title: 'Build the cluster', command: proxOps('up') },
    { title: 'Start an application, and send requests', command: lab('monitor', '--wait') },
    {
      title: `Select Talos ${talos} and Kubernetes ${kubernetes}`,
      command: proxOps('release', talos, '--kubernetes', kubernetes),
    },
    { title: 'Replace every node, one by one', command: proxOps('roll', '--yes') },
  ];
}
