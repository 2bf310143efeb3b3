import '@prox-ops/operations/runtime/requireNode';
import { PolicyPack } from '@pulumi/policy';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { isTargeted } from '../config/run/narrowing';
import { policiesFor, quietAboutUnknowns } from './pack';

const { planOnly } = runContext();
const policies = policiesFor(isTargeted());

// The driver counts the checks that its preview leaves for the update. Pulumi itself would print each one as an advisory.
new PolicyPack('prox-ops', { policies: planOnly === true ? policies : policies.map(quietAboutUnknowns) });
