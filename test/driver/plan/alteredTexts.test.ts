import assert from 'node:assert/strict';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { stringify } from 'yaml';
import type { Difference } from '../../../config/planner/differences';
import { patchText } from '../../../config/reading/patchText';
import { alteredTextFindings } from '../../../driver/plan/rules/alteredTexts';
import { FROM_HELM } from '../../support/awkwardTexts';

const withFile = (content: string) => ({ machine: { files: [{ op: 'create', path: '/var/a', content }] } });

/** A node that has got its file from 0.11.0, which wrote patches as the library does. */
function node(name: string, was: string, content = was, ...more: Difference[]) {
  const changes = riskyChanges(stringify(withFile(was)), patchText(withFile(content)));
  return { name, differences: [...changes.map((one): Difference => ({ kind: 'setting', ...one })), ...more] };
}

const findings = (pending: ReturnType<typeof node>[], chosen: string[] = []) =>
  alteredTextFindings(pending, { pending, chosen });

describe('a node whose file an earlier release has altered', () => {
  it('differs from the stack file, but restarts only in a run that names it', () => {
    const nodes = [node('a', FROM_HELM), node('b', `${'x'.repeat(50)}\r\n \nend`)];
    const [first, ...others] = findings(nodes);
    assert.deepEqual([first?.code, first?.severity, others.length], ['text-altered', 'blocker', 1]);
    assert.deepEqual(first?.next?.command, ['prox-ops', 'roll', '--nodes', 'a', 'b']);
    assert.deepEqual(findings(nodes, ['a', 'b']), []);
  });

  it('is not restarted for a change that needs no restart', () => {
    const sysctl: Difference = { kind: 'setting', name: 'machine.sysctls', effect: 'at once', because: '' };
    assert.equal(findings([node('a', FROM_HELM, FROM_HELM, sysctl)]).length, 1);
  });

  it('gets the right text with a release, or with an edit of its files', () => {
    const nodes = [
      node('a', FROM_HELM, FROM_HELM, { kind: 'talos', from: 'v1.13.1', to: 'v1.13.2' }),
      node('b', FROM_HELM, `${FROM_HELM}more: 1\n`),
      node('c', 'a:\nb: 1\n', 'a:\n  b: 1\n', { kind: 'boot patch' }),
    ];
    assert.deepEqual(findings(nodes), []);
  });
});
