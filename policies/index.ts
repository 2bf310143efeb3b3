import { PolicyPack } from '@pulumi/policy';
import { runContext } from '@prox-ops/operations/runtime/runContext';
import { isTargeted } from '../config/run/narrowing';
import { policiesFor } from './pack';

new PolicyPack('prox-ops', { policies: policiesFor(isTargeted(), runContext().onlyNodes?.length === 0) });
