import { z } from 'zod';
import { flag, form, oneOf, text, url, whole } from './scalars';

/** Without a publisher, it is a private one in an own image. A dot in the publisher would make it a registry. */
export const extension = form(
  /^(?:[a-z0-9][a-z0-9_-]*\/)*[a-z0-9][a-z0-9._-]*$/,
  'the name of a system extension, like siderolabs/drbd, without a registry or a version',
);

/** The parts of a schematic that have no separate key. */
export const customization = z
  .strictObject({
    bootloader: oneOf('dual-boot', 'sd-boot', 'grub').describe('Boot loader of the disk image.'),
    meta: z
      .array(z.strictObject({ key: whole(0, 255).describe('Key.'), value: text.describe('Value.') }))
      .describe('First contents of the META partition.'),
    secureboot: z
      .strictObject({
        includeWellKnownCertificates: flag.describe("Also trust Microsoft's keys, which sign the ROMs of PCI cards."),
      })
      .describe('Keys that Secure Boot trusts.'),
  })
  .partial();

const NOT_AN_IMAGE = 'expected the URL of an uncompressed .raw or .qcow2 file, without a password or a query';

export const ownImage = z.strictObject({
  installer: form(
    /^[a-z0-9][\w.:-]*(?:\/[a-z0-9][\w.-]*)+(?::\w[\w.-]*(?:@sha256:[0-9a-f]{64})?|@sha256:[0-9a-f]{64})$/,
    'an image with a tag or a digest, like registry.example.org/talos/installer:v1.13.0@sha256:...',
  ).describe('Installer image. Another tag or digest changes the nodes.'),
  disk: z
    .strictObject({
      url: url('https', 'http')
        .regex(/^[^@?#]+\.(?:raw|qcow2)$/, { error: NOT_AN_IMAGE })
        .describe('Where the hosts download it.'),
      sha256: form(/^[0-9a-f]{64}$/, 'a SHA-256 digest in lower case').describe('Digest of the file.'),
    })
    .optional()
    .describe('Disk image of the same build, for the platform nocloud. Without it, nodes cannot get a new VM.'),
});

export type OwnImage = z.infer<typeof ownImage>;
