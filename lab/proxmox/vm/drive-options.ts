import type { Part, Value } from '../format.js';
import { parseSize } from '../property-string.js';

const VOLUME = /^(none|cdrom|\/.*|[a-z][a-z0-9\-_.]*[a-z0-9]:.+)$/i;
const FORMATS = ['raw', 'qcow', 'qed', 'qcow2', 'vmdk', 'cloop'];

const each = (keys: string, value: Part): Record<string, Part> =>
  Object.fromEntries(keys.split(' ').map((key) => [key, value]));
const FLAG: Part = { type: 'boolean' };

/** Properties of every drive. */
const VOLUMES: Record<string, Part> = {
  file: {
    format: (value) => (VOLUME.test(value) ? undefined : `unable to parse volume ID '${value}'`),
    isDefault: true,
    required: true,
  },
  size: {
    format: (value) =>
      parseSize(value) === undefined ? `value does not look like a valid disk size: ${value}` : undefined,
  },
  format: { enum: FORMATS },
  'import-from': {},
};

const DISK: Record<string, Part> = {
  ...VOLUMES,
  media: { enum: ['cdrom', 'disk'] },
  cache: { enum: ['none', 'writethrough', 'writeback', 'unsafe', 'directsync'] },
  rerror: { enum: ['ignore', 'report', 'stop'] },
  werror: { enum: ['enospc', 'ignore', 'report', 'stop'] },
  aio: { enum: ['native', 'threads', 'io_uring'] },
  discard: { enum: ['ignore', 'on'] },
  serial: {
    maxLength: 60,
    format: (value) => (/^[-%\w.!~*'()]*$/.test(value) ? undefined : `invalid urlencoded string: ${value}`),
  },
  ...each('snapshot backup replicate detect_zeroes shared', FLAG),
  ...each('bps bps_rd bps_wr iops iops_rd iops_wr iops_max iops_rd_max iops_wr_max', { type: 'integer' }),
  ...each('mbps mbps_rd mbps_wr mbps_max mbps_rd_max mbps_wr_max', { type: 'number' }),
  ...each('bps_max_length bps_rd_max_length bps_wr_max_length', { type: 'integer', minimum: 1 }),
  ...each('iops_max_length iops_rd_max_length iops_wr_max_length', { type: 'integer', minimum: 1 }),
};
const WWN: Part = { pattern: /0x[0-9a-f]{16}/i };

/** Drives by bus: how many there are, and their properties. */
export const DRIVES: Record<string, [count: number, value: Value]> = {
  ide: [4, { parts: { ...DISK, model: { maxLength: 120 }, ssd: FLAG, wwn: WWN } }],
  sata: [6, { parts: { ...DISK, ssd: FLAG, wwn: WWN } }],
  scsi: [
    31,
    {
      parts: {
        ...DISK,
        ...each('iothread ro scsiblock ssd', FLAG),
        product: { pattern: /[\w\s-]{0,16}/ },
        vendor: { pattern: /[\w\s-]{0,8}/ },
        queues: { type: 'integer', minimum: 2 },
        wwn: WWN,
      },
    },
  ],
  virtio: [16, { parts: { ...DISK, iothread: FLAG, ro: FLAG } }],
  efidisk: [
    1,
    {
      parts: {
        ...VOLUMES,
        efitype: { enum: ['2m', '4m'] },
        'pre-enrolled-keys': FLAG,
        'ms-cert': { enum: ['2011', '2023', '2023w', '2023k'] },
      },
    },
  ],
  tpmstate: [1, { parts: { ...VOLUMES, version: { enum: ['v1.2', 'v2.0'] } } }],
  unused: [256, { parts: VOLUMES }],
};
