import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wrapped } from '../../tools/print';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { pages, readPage } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

/** The start of a command, after `SCENE: ` if it has one, and the parts of its output. Each part is extended to whole lines. */
type Excerpt = [transcript: string, command: string, ...parts: RegExp[]];

const BLOCKER = /✗[^]*?\n {4}[A-Z].*/;
const SITUATION = /^The cluster .*/m;

const EXCERPTS: Record<string, Excerpt> = {
  init: ['tutorial', 'init', /^home: [^]*prox-ops up/m],
  up: ['tutorial', 'up', /created VM template/, /created etcd cluster/, /has joined[^]*is built/],
  question: ['tutorial', 'roll', /preflight: no blockers[^]*Type 'yes'/],
  replacement: ['tutorial', 'roll', /\(1 of 1\)[^]*replaced in/],
  backup: ['tutorial', 'backup', /Backup saved[^]*machine\./],
  inspect: ['adoption', 'inspect', /\S[^]*\S/],
  'adopted nodes': ['adoption', 'adopt', /prox-ops:roles:[^]*prox-ops:nodes:/],
  adopt: ['adoption', 'adopt(?!.*--dry-run)', /can be adopted[^]*prox-ops up/],
  'adopted upgrade': ['adoption', 'roll', /┌[^]*Type 'yes'/],
  plan: ['blocked-plan', 'plan', /┌[^]*┘/, /\d warnings[^]*operatorBudgets/],
  budget: ['blocked-plan', 'plan', /The rollout is blocked[^]*operatorBudgets/],
  'taken back': [
    'settings',
    'up',
    /\(1 of 2\)[^]*trying the new/,
    /previous configuration again/,
    /restored in[^]*unknown flag/,
    /^prox-ops: [^]*prox-ops up/m,
  ],
  rollback: [
    'rolled-back-rollout',
    'roll --strategy replace',
    /the change has failed[^]*rolling back/,
    /rolled back in[^]*--clear/,
  ],
  unfinished: ['failed-rollout', 'status', /┌[^]*prox-ops roll/],
  'no room': ['runbook-troubleshooting', 'replicas must move, and the pools are full: plan', /✗.*\n {4}Free space/],
  'no Talos': ['runbook-troubleshooting', 'talos-unreachable: verify', /✗ links/],
  'no API': ['runbook-break-glass', 'kubernetes-api-down: plan', SITUATION],
  'no quorum': ['runbook-break-glass', 'two control planes are off: plan', SITUATION],
  'no LINSTOR': ['runbook-break-glass', 'linstor-unreachable: health', /✗ storage/],
  'split brain': ['runbook-break-glass', 'a replica is disconnected: health', /✗ storage/],
  'dead host': ['runbook-break-glass', 'host-offline thor: plan', BLOCKER],
  locked: ['runbook-break-glass', 'killed while it held the state lock: unlock', /The state was locked[^]*again\./],
  'dead machine': ['bad-days', 'status', /┌[^]*(?=\nNo rollout)/],
  'damaged state': ['bad-days', 'up', /^prox-ops: [^]*(?=\n\[exit)/m],
  'no boot': ['bad-days', 'health', /✗ volumes/],
  destroy: ['runbook-rebuild', 'destroy', /^Deleted: [^]*Only etcd knows/m],
};

function excerpt([transcript, command, ...parts]: Excerpt): string {
  const text = readFileSync(join(REPOSITORY, 'test/transcripts', `${transcript}.txt`), 'utf8');
  const [words, scene] = command.split(': ').reverse();
  const start = text.search(new RegExp(`${scene ? `(?<=# ${scene}\n)` : ''}\\$ npx prox-ops ${words}\\b`));
  assert.ok(start >= 0, `${transcript} has no '${command}'`);
  const [output = ''] = text.slice(text.indexOf('\n', start) + 1).split(/^(?:# .*\n)?\$ /m);
  const shown = parts.map((part) => {
    const found = new RegExp(`^.*(?:${part.source}).*(?:\n {4,}.*)*`, 'm').exec(output);
    return found?.[0] ?? assert.fail(`'${command}' in ${transcript} has nothing like ${part}`);
  });
  return `\`\`\`text\n${wrapped(shown.join('\n…\n'), 100)}\n\`\`\``;
}

describe('the output that the manual shows', () => {
  const places = [...pages(), '../README.md'].flatMap((page) =>
    [...readPage(page).matchAll(/(docs excerpts # (.+)) -->/g)].map(([, script = '', name = '']) => ({
      page,
      script,
      name,
    })),
  );

  it('has every excerpt', () => {
    assert.deepEqual(places.map(({ name }) => name).sort(), Object.keys(EXCERPTS).sort());
  });

  for (const { page, script, name } of places)
    it(`is that of the transcripts: ${name}`, () => {
      const [text, part] = [readPage(page), excerpt(EXCERPTS[name]!)];
      if (process.env.PROX_OPS_WRITE_DOCS === '1')
        writeFileSync(join(REPOSITORY, 'docs', page), withGeneratedPart(text, script, part));
      else assert.equal(generatedPart(text, script), part, 'out of date, run: npm run docs excerpts');
    });
});
