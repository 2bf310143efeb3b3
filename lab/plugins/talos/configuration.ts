import { stringify } from 'yaml';
import { flag, items, member, text, texts } from '../protocol/read-value.js';
import type { PropertyMap } from '../protocol/values.js';
import { bundleFromSecrets } from './bundle.js';
import { withV } from './secrets.js';
import type { Talosctl } from './talosctl.js';

const DEFAULT_KUBERNETES = '1.36.0';

/** talos:machine/getConfiguration:getConfiguration. Rendered by talosctl; uses no network. */
export async function getMachineConfiguration(talosctl: Talosctl, args: PropertyMap): Promise<PropertyMap> {
  const files = {
    secrets: bundleFromSecrets(member(args['machineSecrets']) ?? {}),
    ...patchFiles(texts(args['configPatches'])),
  };
  const machineConfiguration = await talosctl.cached(generation(args), files).catch((error: unknown) => {
    throw new Error(inProvidersWords((error as Error).message));
  });
  return { ...args, id: text(args['clusterName']), machineConfiguration };
}

function inProvidersWords(message: string): string {
  return message
    .replace(/^error parsing config JSON patch/, 'config_patches are invalid')
    .replace(/^failed to generate config bundle/, 'failed to generate machine configuration');
}

function generation(args: PropertyMap): string[] {
  const type = text(args['machineType']);
  const [name, endpoint] = [text(args['clusterName']), text(args['clusterEndpoint'])];
  const versions = ['--kubernetes-version', text(args['kubernetesVersion']).replace(/^v/, '') || DEFAULT_KUBERNETES];
  if (text(args['talosVersion']) !== '') versions.push('--talos-version', withV(text(args['talosVersion'])));
  const patches = Object.keys(patchFiles(texts(args['configPatches']))).flatMap((file) => [
    type === 'worker' ? '--config-patch-worker' : '--config-patch-control-plane',
    `@{${file}}`,
  ]);
  const comments = [`--with-docs=${flag(args['docs'])}`, `--with-examples=${flag(args['examples'])}`];
  const output = ['--with-secrets', '{secrets}', '--output-types', type, '-o', '-'];
  return ['gen', 'config', name, endpoint, ...output, ...versions, ...comments, ...patches];
}

function patchFiles(patches: string[]): Record<string, string> {
  return Object.fromEntries(patches.map((patch, i) => [`patch-${i}`, patch]));
}

/** talos:client/getConfiguration:getConfiguration */
export function getClientConfiguration(args: PropertyMap): PropertyMap {
  const name = text(args['clusterName']);
  const client = member(args['clientConfiguration']) ?? {};
  const context = {
    endpoints: texts(args['endpoints']),
    ...(items(args['nodes']).length > 0 && { nodes: texts(args['nodes']) }),
    ca: text(client['caCertificate']),
    crt: text(client['clientCertificate']),
    key: text(client['clientKey']),
  };
  const talosConfig = stringify({ context: name, contexts: { [name]: context } }, { indent: 4, lineWidth: 0 });
  return { ...args, id: name, talosConfig };
}
