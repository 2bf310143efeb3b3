import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { inspect } from '../../config/validate';
import { section } from '../support/manual';

type Mapping = Record<string, unknown>;

const PAGE = section('machines.md', 'Example home labs');
/** Each heading with its stack file. */
const SECTIONS = [...PAGE.matchAll(/^### (.+)\n[^]*?```yaml\n([^]*?)```/gm)].map(([, name = '', text = '']) => ({
  name,
  file: parse(text) as Mapping,
}));

describe('the home labs in docs/machines.md', () => {
  const [common, ...homelabs] = SECTIONS;

  it('says where it differs from each home lab', () => {
    assert.equal(PAGE.match(/^Differences: /gm)?.length, homelabs.length);
  });

  for (const { name, file } of homelabs)
    it(`has a valid stack file for ${name}`, () => {
      const merged = merge(common?.file ?? {}, file);
      const raw = Object.fromEntries(
        Object.entries(merged).map(([key, value]) => [key.replace('prox-ops:', ''), value]),
      );
      assert.deepEqual(
        inspect(raw).problems.map(({ at, expected, found }) => `${at.join('.')}: ${expected}, ${found}`),
        [],
      );
    });
});

function merge(base: Mapping, change: Mapping): Mapping {
  const merged = Object.entries(change).map(([key, value]) => {
    const before = base[key];
    return [key, isMapping(before) && isMapping(value) ? merge(before, value) : value] as const;
  });
  return { ...base, ...Object.fromEntries(merged) };
}

function isMapping(value: unknown): value is Mapping {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}
