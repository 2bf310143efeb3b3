import type { StorageSteps } from '../../../storageSteps/hooks.js';
import { noteDeletedDisks, noteDisksOfGoneVm, renewDisks, reportRememberedDisks } from './disks.js';

export const longhornSteps: StorageSteps = {
  beforeDelete: noteDeletedDisks,
  whenVmIsGone: noteDisksOfGoneVm,
  afterFirstJoin: reportRememberedDisks,
  afterReturn: renewDisks,
};
