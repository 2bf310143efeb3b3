import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { REPOSITORY } from './support/stack-files';

const ENTRY_POINTS = {
  'the command': './driver/bin/prox-ops.js',
  'the program of a clone': './build/index.js',
  'the library': './build/components/index.js',
  "a script's entry": './build/driver/api/index.js',
  'the policy pack': './build/policies/index.js',
  'the code that a state loads': './operations/dist/index.js',
};

/** An older Node may fail to parse any further module, so none may be loaded before the refusal. */
const ON_NODE_24 = `
Object.defineProperty(process.versions, 'node', { value: '24.16.0' });
process.on('exit', () => console.log(Object.keys(require.cache).length));
require(process.argv[1]);`;

describe('on an older Node', () => {
  for (const [name, file] of Object.entries(ENTRY_POINTS))
    it(`${name} says that it needs Node 26, before it loads anything else`, () => {
      const options = { cwd: REPOSITORY, env: {}, encoding: 'utf8', timeout: 60_000 } as const;
      const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', ON_NODE_24, file], options);
      assert.equal(stderr, `prox-ops needs Node 26 or later, but ${process.execPath} is Node 24.16.0.\n`);
      assert.deepEqual([status, stdout], [1, '2\n']);
    });
});
