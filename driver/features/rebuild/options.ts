import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import type { Consents } from '../../engine/pulumi/engine';
import type { HeldSecrets } from '../secrets/held';
import type { RecordFile } from './record';
import type { ChosenSnapshot } from './snapshot';

export interface RebuildOptions {
  stack: Stack;
  config: StackConfig;
  held: HeldSecrets;
  policyPacks: string[];
  /** Of the program when the user was asked. */
  programDigest: string;
  record: RecordFile;
  consents: Consents;
  /** Snapshot to restore etcd from. Without one, etcd starts empty. */
  snapshot?: ChosenSnapshot | undefined;
}
