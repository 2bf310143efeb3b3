import { readFileSync } from 'node:fs';
import { packagePath } from '@prox-ops/operations/runtime/packagePath';
import { usersProgram } from '../../plan/planDigest';

/** `init` does not edit the program of an existing project. @returns what the user must add; undefined if nothing. */
export function programStep(directory: string): string | undefined {
  const program = [...usersProgram(directory)].map((file) => readFileSync(file, 'utf8')).join('\n');
  const hasCluster = program.includes('Cluster(') && program.includes('talosconfig');
  if (hasCluster || program.includes('prox-ops/build/index')) return undefined;
  return `Your Pulumi program was kept as it is. It needs these lines:

  import { Cluster } from 'prox-ops';
  const cluster = new Cluster();
  export const { kubeconfig, talosconfig } = cluster;

All stacks of a project run the same program, so the stack of the cluster also gets your other resources. See ${packagePath('docs/library.md#an-existing-project')}`;
}
