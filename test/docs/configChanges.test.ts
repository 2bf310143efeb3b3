import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { effectOnPage } from '../support/change-table';
import { configChanges } from '../support/config-changes';
import { REPOSITORY } from '../support/stack-files';

describe('docs/config-changes.md', () => {
  // test/extended/docs/configChanges.test.ts compares the page with the planner.
  it('has no row that reaches two nodes unchecked, except those that cannot hurt', () => {
    const page = readFileSync(join(REPOSITORY, 'docs/config-changes.md'), 'utf8');
    const all = configChanges((address) => address).flatMap(([, changes]) => changes);
    const oneByOne = /^(applied to|reboots|restarts|upgrades|updates Kubernetes on|\*\*replaces\*\*|creates|removes) /;
    const ofNode = (key: string) => `nodes.<name>.${key}`;
    const isChecked = (effect: string) => oneByOne.test(effect) || /^(no node changes|\*\*refused)/.test(effect);
    assert.deepEqual(
      all.filter((change) => !effectOnPage(page, change).split('; ').every(isChecked)).map(({ key }) => key),
      // The region only sets labels.
      [...['tags', 'onBoot', 'startup', 'labels'].map(ofNode), 'proxmox.region', ofNode('taints')],
    );
  });
});
