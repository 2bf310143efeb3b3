import type { Symptom } from '../cluster/check.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';
import { blocksRollout } from './nodes.js';
import type { Change } from './change.js';
import { proxOps } from '../runtime/remedy.js';
import { ended } from '../runtime/words.js';

const { blocker, warning } = findingsAbout('node');

export function apiServerFindings(problems: Symptom[], changes: Change[]): Finding[] {
  return problems.map(({ node = '', text, message = ended(text) }) => {
    const option = changes.some(({ name }) => name === node) ? '--nodes' : '--replace';
    return (blocksRollout(node, changes) ? blocker : warning)('api-server-down', {
      object: `node ${node}`,
      message: `No other node is drained until ${node} serves the Kubernetes API. ${message}`,
      advice: `If a patch is the cause, correct it and run: ${proxOps('roll')}\nOtherwise, replace ${node} first: ${proxOps(`roll ${option} ${node}`)}`,
    });
  });
}
