import { hasSecureBoot, isPrivateExtension, ownImageOf, releaseInTag } from '../nodes/images';
import { unknownKeyAt } from './issues';
import { onlyVms } from '../nodes/metal';
import { Problem } from '../problem';
import { vmArgumentsOf } from '../nodes/vmArguments';
import { nodesOf, rule, type Rule } from './rule';

const SLOTS = ['a', 'b'] as const;

/** Own images, Secure Boot and boot loaders. */
export const IMAGE_RULES: Rule[] = [
  rule(['talos', 'releases'], ({ talos, releases }) => {
    const variants = Object.keys(talos.extensions);
    const byVariant: [string[], object | undefined][] = [
      [['talos', 'customization'], talos.customization],
      [['talos', 'secureBoot'], talos.secureBoot],
      ...SLOTS.map((slot): [string[], object | undefined] => [['releases', slot, 'images'], releases[slot]?.images]),
    ];
    return byVariant.flatMap(([at, found = {}]) =>
      Object.keys(found)
        .filter((key) => !variants.includes(key))
        .map((key) => unknownKeyAt(at, key, variants)),
    );
  }),

  rule(['talos', 'releases'], (config) =>
    Object.entries(config.talos.extensions)
      .filter(([variant]) => !SLOTS.some((slot) => ownImageOf(config, { slot, variant })))
      .flatMap(([variant, names]) =>
        names.filter(isPrivateExtension).map((name) => {
          const expected = `a name with its publisher, like siderolabs/${name}, because the image factory builds this variant`;
          return new Problem(
            ['talos', 'extensions', variant],
            expected,
            name,
            `The image factory builds this variant, and knows ${name} only with its publisher. ` +
              `Write it like siderolabs/${name}.`,
          );
        }),
      ),
  ),

  // A node would install another Talos than the one that was checked.
  rule(['releases'], ({ releases }) =>
    SLOTS.flatMap((slot) => {
      const [release, other] = [releases[slot], releases[slot === 'a' ? 'b' : 'a']];
      return Object.entries(release?.images ?? {}).flatMap(([variant, { installer }]) => {
        const tagged = releaseInTag(installer);
        const isOfOther = other?.images?.[variant]?.installer === installer && other.talos !== release?.talos;
        const fits =
          tagged === undefined ? !isOfOther || slot !== releases.active : release?.talos.split('-')[0] === tagged;
        const at = ['releases', slot, 'images', variant, 'installer'];
        return fits
          ? []
          : [
              new Problem(
                at,
                `an installer of Talos ${release?.talos}`,
                installer,
                `An upgrade would install another release than Talos ${release?.talos}, because ${installer} is not ` +
                  'its installer. Set the installer of that release.',
              ),
            ];
      });
    }),
  ),

  rule(['talos', 'proxmox', 'roles', 'nodes'], (config) =>
    nodesOf(onlyVms(config)).flatMap(([name, node]) => {
      const isSecure = hasSecureBoot(config, node.variant);
      const bootloader = config.talos.customization?.[node.variant]?.bootloader;
      const because = `because the variant ${node.variant} has ${isSecure ? 'Secure Boot' : 'the boot loader sd-boot'}`;
      if ((isSecure || bootloader === 'sd-boot') && node.bios !== 'ovmf')
        return [
          new Problem(
            ['nodes', name, 'bios'],
            `ovmf, ${because}`,
            node.bios,
            `${name} would not boot with ${node.bios}, ${because}. Set bios to ovmf.`,
          ),
        ];
      if (isSecure && vmArgumentsOf(config, node).efiDisk?.type === '2m')
        return [
          new Problem(
            ['nodes', name, 'vm', 'efiDisk', 'type'],
            `4m, ${because}`,
            '2m',
            `The firmware of ${name} would lack Secure Boot, because its EFI disk has the type 2m. Set the type to 4m.`,
          ),
        ];
      return [];
    }),
  ),

  rule(['talos'], (config) =>
    Object.entries(config.talos.customization ?? {}).flatMap(([variant, { bootloader = 'sd-boot' }]) => {
      if (bootloader === 'sd-boot' || !hasSecureBoot(config, variant)) return [];
      const at = ['talos', 'customization', variant, 'bootloader'];
      return [
        new Problem(
          at,
          'sd-boot, because the variant has Secure Boot',
          bootloader,
          `The variant ${variant} has Secure Boot, which does not work with the boot loader ${bootloader}. ` +
            'Set it to sd-boot.',
        ),
      ];
    }),
  ),
];
