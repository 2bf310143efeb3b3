import { AUTOMATION_RULES } from './automation';
import { DATA_DISK_RULES } from './dataDisks';
import { DUAL_STACK_RULES } from './dualStack';
import { HOST_RULES } from './hosts';
import { IDENTITY_RULES } from './identity';
import { IMAGE_RULES } from './images';
import { LABEL_RULES } from './kubernetesNames';
import { MACHINE_RULES } from './machines';
import { NETWORK_RULES } from './networks';
import { RELEASE_RULES } from './releases';
import { atRole, type StackFileRule } from './rule';
import { ENDPOINT_RULES } from './endpoint';
import { VARIANT_RULES } from './variants';
import { VM_ARGUMENT_RULES } from './vmArguments';
import { ROLLOUT_RULES } from './rollout';
import { ADD_ON_RULES } from './addOns';
import { HOST_DEVICE_RULES } from './hostDevices';
import { forVms, METAL_RULES } from './metal';

export const RULES: StackFileRule[] = [
  ...METAL_RULES,
  ...forVms(IDENTITY_RULES),
  ...NETWORK_RULES,
  ...DUAL_STACK_RULES,
  ...forVms(HOST_RULES),
  ...ENDPOINT_RULES,
  ...VARIANT_RULES,
  ...MACHINE_RULES,
  ...forVms(VM_ARGUMENT_RULES),
  ...forVms(DATA_DISK_RULES),
  ...HOST_DEVICE_RULES,
  ...RELEASE_RULES,
  ...IMAGE_RULES,
  ...LABEL_RULES,
  ...ROLLOUT_RULES,
  ...AUTOMATION_RULES,
  ...ADD_ON_RULES,
].map(atRole);
