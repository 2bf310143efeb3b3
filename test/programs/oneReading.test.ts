import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { readYaml, yamlValue } from '../../config/reading/yaml';
import { unreadableText } from '../../driver/stack/misreadings';
import { ensureTools } from '../../tools/index';
import { runProgram, type ProgramResult } from '../../tools/process';
import { REPOSITORY } from '../support/stack-files';
import { briefPatched, briefWith, folders } from '../support/typed-stacks';

const any = (words: string): fc.Arbitrary<string> => fc.constantFrom(...words.split('|'));
const joined = (...parts: fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
  fc.tuple(...parts).map((all) => all.join(''));
const made = (units: string, maxLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: any(units), minLength: 1, maxLength, size: 'max' });

const SCALAR = fc.oneof(
  joined(any('||-|+'), any('||0|0x|0X|0o|0O|0b|.'), made('0|1|1|7|8|_|.|e|E|f|-|+|:', 5)),
  joined(any('|-|+'), any('|0|0x'), made('0|1|7', 24)),
  joined(
    any('2024|2023|0999|24'),
    any('-02|-2|-12|-13'),
    any('-01|-9|-29|-31'),
    any('| 1:2:3|T10:20:30|t23:59:59.250|T24:00:00'),
    any('||Z|+02:00|-00:00| +1'),
  ),
  any(
    'yes|No|on|OFF|y|n|true|True|TRUE|tRUE|false|null|Null|~|=|.inf|.NaN|Infinity|1:30|10.0.0.1|fd00::1|::1|a?b|ä 🙂|a#b|$$patch',
  ),
);
const VALUE = fc.tuple(SCALAR, any(`%|%|%|"%"|'%'|!!str %|[%]|{a: %, b: [%, 1]}|{<<: [{a: %}, {a: 1, b: 2}], b: %}`));

describe('the stack file, with the real Pulumi and talosctl', function () {
  this.timeout(300_000);
  const folder = folders();
  let tools: Record<'pulumi' | 'talosctl', string>;

  before(async () => {
    tools = await ensureTools(['pulumi', 'talosctl']);
  });

  function project(files: Record<string, string>): { file: string; call: (line: string) => Promise<ProgramResult> } {
    const cwd = folder({ 'Pulumi.yaml': 'name: prox-ops\nruntime: nodejs\n', ...files });
    const env = {
      ...process.env,
      PATH: [dirname(tools.pulumi), process.env.PATH].join(delimiter),
      PROX_OPS_TALOSCTL: tools.talosctl,
      PULUMI_HOME: join(cwd, 'home'),
      PULUMI_BACKEND_URL: `file://${cwd}`,
      PULUMI_CONFIG_PASSPHRASE: 'of the test',
      PULUMI_SKIP_UPDATE_CHECK: 'true',
      TZ: 'UTC',
    };
    const call = (line: string): Promise<ProgramResult> => {
      const [program, ...args] = `${line} --stack t`.split(' ');
      return runProgram(program === 'pulumi' ? tools.pulumi : join(REPOSITORY, 'driver/bin/prox-ops.js'), args, {
        cwd,
        env,
      });
    };
    return { file: join(cwd, 'Pulumi.t.yaml'), call };
  }

  it('has the same values for prox-ops and Pulumi', async () => {
    const typed = (await fc.sample(VALUE, { numRuns: 10_000 })).map(([scalar, form]) => form.split('%').join(scalar));
    const lines = [...new Set(typed)]
      .map((value) => `  - v: ${value}\n`)
      .filter((line) => {
        const { document } = readYaml(line);
        return document.errors.length === 0 && unreadableText(line, document) === undefined;
      });
    assert.ok(lines.length > 5000, `only ${lines.length} values`);
    const { file, call } = project({});
    await call('pulumi stack init');
    writeFileSync(file, `${readFileSync(file, 'utf8')}config:\n  prox-ops:values:\n${lines.join('')}`);
    const { stdout, stderr, code } = await call('pulumi config get values');
    assert.equal(code, 0, `${stderr}${lines[Number(/line (\d+)/.exec(stderr)?.[1]) - 3] ?? ''}`);
    // Through JSON once more, where -0 is 0.
    const theirs = JSON.parse(JSON.stringify(JSON.parse(stdout))) as unknown[];
    const ours = yamlValue(lines.join('')) as unknown[];
    const differing = lines.flatMap((line, index) =>
      isDeepStrictEqual(ours[index], theirs[index]) ? [] : [JSON.stringify([line, ours[index], theirs[index]])],
    );
    assert.deepEqual(differing.slice(0, 20), []);
  });

  it('gets only two more lines with its first secret', async () => {
    const text = briefWith('102, host: odin', '0146, <<: *first').replace('    ctrl-1:', '\n$& &first');
    const { file, call } = project({ 'Pulumi.t.yaml': text, key: 'a key of the test' });
    await call('prox-ops secrets set gitopsKey key');
    assert.match(readFileSync(file, 'utf8').replace(text, ''), /^ {2}prox-ops:gitopsKey: .*\nencryptionsalt: .*\n$/);
    assert.equal((await call('pulumi config get gitopsKey')).stdout, 'a key of the test\n');
  });

  for (const [what, patch, exitCode, message] of [
    [
      'accepts a file mode',
      'machine: {files: [{op: create, path: /var/a, permissions: 0644, content: a}]}',
      0,
      /no problem found/,
    ],
    [
      'refuses a misspelt key',
      'machine: {sysctl: {a: b}}',
      1,
      /1 problem:\n.*cluster\.1: a\.yaml: .*unknown keys.*sysctl/,
    ],
    [
      'accepts name servers in their own document',
      '{apiVersion: v1alpha1, kind: ResolverConfig, nameservers: [{address: 10.0.0.3}]}',
      0,
      /no problem found/,
    ],
  ] as const)
    it(`is checked by Talos, which ${what}`, async () => {
      const stack = briefPatched('[{debug: true}, "@a.yaml", {debug: false}]');
      const { code, stdout } = await project({ 'Pulumi.t.yaml': stack, 'a.yaml': patch }).call('prox-ops config check');
      assert.match(stdout, message);
      assert.equal(code, exitCode);
    });
});
