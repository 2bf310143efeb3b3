import type { StorageDefinition } from '../../storage/definition.js';
import { linstorApi } from './api.js';
import { linstorPart, linstorPartBeforeDrain, replicasCheck } from './check.js';
import { LINSTOR, linstorSettings, readLinstor } from './linstor.js';
import { refuseRemoval } from './satelliteRemoval.js';

export const linstor: StorageDefinition = {
  name: LINSTOR,
  parts: {
    drivers: /^linstor\.csi\.linbit\.com$/,
    pods: { 'app.kubernetes.io/component': /^linstor-/ },
    directories: /^\/var\/(lib\/(drbd|linstor(\.d|-pools)?)|log\/linstor-[a-z]+|etc\/lvm)(\/|$)/,
  },
  read: readLinstor,
  settings: linstorSettings,
  checks: { part: linstorPart, partBeforeDrain: linstorPartBeforeDrain, onlyInVerify: replicasCheck },
  api: linstorApi,
  refuseTaint: refuseRemoval,
};
