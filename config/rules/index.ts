import { ADOPTED_RULES } from './adopted';
import { AUTOMATION_RULES } from './automation';
import { CHECK_RULES } from './checks';
import { CILIUM_RULES } from './cilium';
import { DATA_DISK_RULES } from './dataDisks';
import { DUAL_STACK_RULES } from './dualStack';
import { GITOPS_RULES } from './gitops';
import { HOST_RULES } from './hosts';
import { IDENTITY_RULES } from './identity';
import { LABEL_RULES } from './kubernetesNames';
import { MACHINE_RULES } from './machines';
import { NETWORK_RULES } from './networks';
import { RELEASE_RULES } from './releases';
import type { Rule } from './rule';
import { SILENCE_RULES } from './silences';
import { TIMEOUT_RULES } from './timeouts';
import { ENDPOINT_RULES } from './endpoint';
import { VARIANT_RULES } from './variants';
import { VM_ARGUMENT_RULES } from './vmArguments';
import { WINDOW_RULES } from './windows';

export const RULES: Rule[] = [
  ...IDENTITY_RULES,
  ...NETWORK_RULES,
  ...DUAL_STACK_RULES,
  ...HOST_RULES,
  ...ENDPOINT_RULES,
  ...VARIANT_RULES,
  ...MACHINE_RULES,
  ...VM_ARGUMENT_RULES,
  ...DATA_DISK_RULES,
  ...RELEASE_RULES,
  ...LABEL_RULES,
  ...TIMEOUT_RULES,
  ...CHECK_RULES,
  ...WINDOW_RULES,
  ...SILENCE_RULES,
  ...ADOPTED_RULES,
  ...AUTOMATION_RULES,
  ...CILIUM_RULES,
  ...GITOPS_RULES,
];
