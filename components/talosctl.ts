import { linkTalosctl } from '@prox-ops/operations/runtime/processes/linkedTalosctl';
import * as pulumi from '@pulumi/pulumi';
import type * as talos from '@pulumiverse/talos';
import { mapValues } from 'es-toolkit/object/mapValues';
import { once } from 'es-toolkit/function/once';
import { ensureTools } from '../tools/ensure';
import { executablesOnPath } from '../tools/probe';

/** Sets PROX_OPS_TALOSCTL, unless a command or the user has. A direct `pulumi up` may run on a machine without talosctl. */
export const provideTalosctl = once(async (): Promise<void> => {
  if (process.env.PROX_OPS_TALOSCTL) return;
  const { talosctl } = await ensureTools(['talosctl']).catch((error: unknown) => {
    throw new pulumi.RunError(`The machine configurations need talosctl: ${(error as Error).message}`);
  });
  process.env.PROX_OPS_TALOSCTL = talosctl;
  if (executablesOnPath('talosctl').length === 0) linkTalosctl(talosctl);
});

/** The secrets of the provider as a secrets.yaml, which has the same names in lower case. */
export function secretsFile({ certs, secrets, ...rest }: talos.types.output.machine.MachineSecrets): string {
  const inLowerCase = (values: object): Record<string, unknown> =>
    Object.fromEntries(Object.entries(values).map(([name, value]) => [name.toLowerCase(), value as unknown]));
  const pairs = mapValues(inLowerCase(certs) as Record<string, { cert?: string; key: string }>, ({ cert, key }) => ({
    crt: cert,
    key,
  }));
  return JSON.stringify({
    cluster: rest.cluster,
    trustdinfo: rest.trustdinfo,
    secrets: inLowerCase(secrets),
    certs: pairs,
  });
}
