import { z } from 'zod';
import { customization, extension, ownImage } from './images';
import { flag, form, oneOf, quoted, slot, text, url, version } from './scalars';

const argument = form(/^[a-z][a-z0-9-]*$/, 'the name of an argument without leading hyphens');

const texts = z.array(text);
const extensions = z.array(extension);

const kernelModule = z.strictObject({
  name: text.describe('Name of the module.'),
  parameters: z.array(text).default([]).describe('Parameters, like `usermode_helper=disabled`.'),
});

/** A strategic merge patch. In the file it can also be text or "@FILE", which config/patches has expanded by now. */
export const patch = z.record(text, z.unknown());
export const patches = z.array(patch).default([]);

/** Talos releases whose form of the machine configuration prox-ops writes. */
export const CONTRACTS = ['v1.10', 'v1.11', 'v1.12', 'v1.13', 'v1.14', 'v1.15'] as const;
export type Contract = (typeof CONTRACTS)[number];

export const talos = z
  .strictObject({
    contract: oneOf(...CONTRACTS)
      .optional()
      .describe(
        'Talos minor release whose form the machine configurations have. Keep that of the first build: newer releases read it, too. Default: follows the release up to v1.13, until `prox-ops release` sets it.',
      ),
    imageFactory: url('https', 'http').default('https://factory.talos.dev').describe('Image factory for boot images.'),
    imageFormat: oneOf('qcow2', 'raw')
      .optional()
      .describe(
        'Format of the boot images. qcow2 leaves out the zeros that fill most of the 4 GB of a raw one. A change rebuilds the templates, and no node. Default: raw.',
      ),
    extensions: z
      .object({
        standard: extensions.describe('System extensions of the variant standard.'),
        gpu: extensions.default([]).describe('System extensions of the variant gpu.'),
      })
      .catchall(extensions)
      .describe('System extensions of each variant. Each further key is a variant, too. A change replaces the nodes.'),
    kernelArgs: z
      .object({
        standard: texts.optional().describe('Kernel arguments of the variant standard.'),
        gpu: texts.optional().describe('Kernel arguments of the variant gpu.'),
      })
      .catchall(texts)
      .default({})
      .describe('Extra kernel arguments of each variant. A change replaces the nodes.'),
    customization: z
      .record(text, customization)
      .optional()
      .describe('Further parts of the schematic, by variant. A change replaces the nodes.'),
    secureBoot: z
      .record(text, flag)
      .optional()
      .describe('Whether a variant has Secure Boot. New VMs need Talos v1.14. A change replaces the nodes.'),
    presets: flag
      .optional()
      .describe(
        'With false, prox-ops leaves these to Talos and your patches: the subnets in which the kubelet and etcd choose their address, the search domain, and the names in the certificate of the API server. Default: true.',
      ),
    kernelModules: z
      .array(kernelModule)
      .default([])
      .describe('Further kernel modules for every node. Those of LINSTOR and GPUs are loaded anyway.'),
    kubelet: z
      .strictObject({
        extraArgs: z
          .record(argument, quoted)
          .default({})
          .describe('Arguments of the kubelet, without leading hyphens.'),
      })
      .prefault({})
      .describe('Settings of every kubelet.'),
    registryMirrors: z
      .record(text, z.array(url('https', 'http')).min(1))
      .default({})
      .describe('Mirrors of container registries: endpoints by host name, tried in order.'),
    patches: z
      .strictObject({
        cluster: patches.describe('For every node.'),
        controlplane: patches.describe('For control planes.'),
        worker: patches.describe('For workers.'),
        standard: patches.describe('For the variant standard.'),
        gpu: patches.describe('For the variant gpu.'),
      })
      .catchall(patches)
      .prefault({})
      .describe(
        'Patches of the machine configuration, also by variant: mappings, YAML as text, or `@FILE`. Each is applied after that of prox-ops for the same nodes.',
      ),
    importSecrets: text
      .optional()
      .describe(
        'Path of an existing secrets.yaml, from the project directory, to keep the identity of a cluster. sops may have encrypted it.',
      ),
  })
  .describe('Talos Linux.');

const release = z.strictObject({
  talos: version.describe('Talos release.'),
  kubernetes: version.describe('Kubernetes release, in the range that the Talos release supports.'),
  images: z.record(text, ownImage).optional().describe('Your own images, by variant, instead of those of the factory.'),
});

export const releases = z
  .strictObject({
    active: slot.describe('Slot that nodes are cloned from. The other one stays bootable for a rollback.'),
    a: release.optional().describe('Release in slot a.'),
    b: release.optional().describe('Release in slot b.'),
  })
  .describe('Talos releases, in two slots. `npx prox-ops release` fills the inactive one.');

export type SlotRelease = z.infer<typeof release>;
export type Release = Pick<SlotRelease, 'talos' | 'kubernetes'>;
