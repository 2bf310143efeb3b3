import { CLUSTER_RULES } from './rows/cluster.js';
import { IDENTITY_RULES } from './rows/identity.js';
import { PROXMOX_RULES } from './rows/proxmox.js';
import { STACK_FILE_RULES } from './rows/stackFile.js';
import { VERSION_RULES } from './rows/versions.js';
import { WORKLOAD_RULES } from './rows/workloads.js';
import type { Rule } from './rule.js';

const BY_NAME = {
  ...IDENTITY_RULES,
  ...STACK_FILE_RULES,
  ...PROXMOX_RULES,
  ...CLUSTER_RULES,
  ...VERSION_RULES,
  ...WORKLOAD_RULES,
};

export type RuleName = keyof typeof BY_NAME;

/** The rules whose question the driver asks. */
export type DriverRuleName = {
  [Name in RuleName]: (typeof BY_NAME)[Name] extends { beforeRun: 'by the driver' } ? Name : never;
}[RuleName];

/** All that guards a node, in the order in which it is asked. In a step, the first rule that refuses ends it. */
export const RULES: Record<RuleName, Rule> = BY_NAME;
