import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { FIRST_CNI } from '@prox-ops/operations/addOns/firstRelease';
import type { Stack } from '@pulumi/pulumi/automation';
import { isPath } from '../../../config/addOns/ciliumRelease';
import { stackConfig } from '../../stack/stackFile';
import { plain, secret, type Deployment } from '../deployment';

/**
 * The engine restores the inputs that it ignores, so every preview loads the Cilium chart of the first build. If that was
 * moved, this gives the state the path of the stack file. @returns whether it has changed `state`.
 */
export async function followMovedChart(stack: Stack, state: Deployment): Promise<boolean> {
  const release = state.deployment.resources?.find(
    (one) => one.type === 'kubernetes:helm.sh/v3:Release' && one.inputs?.name === FIRST_CNI.name,
  );
  const { inputs = {}, outputs = {} } = release ?? {};
  if (typeof inputs.chart !== 'string' || !isPath(inputs.chart)) return false;
  const from = await programFolder(stack);
  if (existsSync(resolve(from, inputs.chart))) return false;
  const wanted = (await stackConfig(stack)).cilium?.chart;
  const path = wanted !== undefined && resolve(stack.workspace.workDir, wanted);
  if (!path || !existsSync(path)) return false;
  const chart = relative(from, path);
  inputs.chart = outputs.chart = chart;
  // The provider compares with this copy. The values in it may be secret.
  outputs.__inputs = secret({ ...(plain(outputs.__inputs) as object), chart });
  return true;
}

/** The working directory of the program and of the providers. */
async function programFolder({ workspace }: Stack): Promise<string> {
  const main = resolve(workspace.workDir, (await workspace.projectSettings()).main ?? '.');
  return realpathSync(statSync(main).isDirectory() ? main : dirname(main));
}
