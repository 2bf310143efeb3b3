import '@prox-ops/operations/runtime/requireNode';
import { PolicyPack } from '@pulumi/policy';
import { isPlanOnly } from '@prox-ops/operations/runtime/contract/runContext';
import { isTargeted } from '../config/run/narrowing';
import { policiesFor, quietAboutUnknowns } from './pack';

const policies = policiesFor(isTargeted());

// The driver counts the checks that its preview leaves for the update. Pulumi itself would print each one as an advisory.
new PolicyPack('prox-ops', { policies: isPlanOnly() ? policies : policies.map(quietAboutUnknowns) });
