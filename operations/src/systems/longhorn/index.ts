import type { StorageDefinition } from '../../storage/definition.js';
import { longhornCheck } from './check.js';
import { readLonghorn } from './longhorn.js';
import { NAME } from './objects.js';
import { longhornSettings } from './settings.js';

export const longhorn: StorageDefinition = {
  name: NAME,
  parts: {
    drivers: /^driver\.longhorn\.io$/,
    pods: {
      app: /^longhorn-(manager|csi-plugin|driver-deployer|ui)$/,
      'longhorn.io/component': /./,
      'longhorn.io/managed-by': /./,
      'recurring-job.longhorn.io': /./,
    },
    directories: /^\/var\/(lib\/longhorn|config\/nginx)(\/|$)/,
    daemons: { 'longhorn.io/component': /^instance-manager$/ },
    guardedPods: { 'longhorn.io/component': /^instance-manager$/ },
    budgetsWhileAttached: ['csi-attacher', 'csi-provisioner'],
    fieldManagers: /^longhorn/i,
  },
  read: readLonghorn,
  settings: longhornSettings,
  checks: { always: longhornCheck },
};
