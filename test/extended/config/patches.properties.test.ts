import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { parseAllDocuments } from 'yaml';
import { patchLayers } from '../../../config/machines/machinePatches';
import { overwrittenSettings } from '../../../config/patches/overwritten';
import { planCluster } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import { validate } from '../../../config/validate';
import { newSecrets, renderMachine } from '../../../driver/stack/renderMachine';
import { lostValues } from '../../../driver/stack/talosCheck';
import schema from '../../../operations/src/talosForm/olderSchema.json';
import { ensureTools } from '../../../tools/index';
import { smallStack } from '../../support/small-stack';
import { savedVariables } from '../../support/variables';

/** To try other patches: PROX_OPS_TEST_SEED=N. */
const SEED = Number(process.env['PROX_OPS_TEST_SEED'] ?? 1);
const TYPES: Record<string, string> = schema.types;
const VALUES: Record<string, string> = schema.values;
/** These move into a ResolverConfig or a TimeSyncConfig, which test/extended/config/newDocuments.test.ts follows. */
const MOVED = /^machine\.(network\.(nameservers|searchDomains|disableSearchDomain)|time\.servers|features\.hostDNS)$/;
const NEW_FIELD = fc.constantFrom<unknown>(false, 0, '', [], ['a'], { on: false });

/** Values of a setting, most of them empty. Undefined for one with a special syntax, like an address. */
function valuesOf(setting: string, type = TYPES[setting] ?? ''): fc.Arbitrary<unknown> | undefined {
  if (type.startsWith('[]')) {
    const entry = valuesOf(setting, type.slice(2));
    return entry ? fc.array(entry, { maxLength: 1 }) : fc.constant([]);
  }
  if (setting.endsWith('.extraArgs.*')) return fc.constantFrom<unknown>('', 'a', ['a', 'b'], []);
  if (setting in VALUES) return fc.constantFrom('invented', VALUES[setting]!.split(' ').at(-1));
  if (type === 'map') return valuesOf(`${setting}.*`)?.map((key) => ({ key }));
  if (type === 'fields') return fc.record({ ...fieldsOf(setting), fieldOfLaterTalos: NEW_FIELD }, { requiredKeys: [] });
  const plain: Record<string, unknown[]> = { bool: [false, true], number: [0, 7], string: ['', 'some-text'] };
  return plain[type] && fc.constantFrom(...plain[type]);
}

function fieldsOf(setting: string): Record<string, fc.Arbitrary<unknown>> {
  const below = Object.keys(TYPES).filter((one) => one.startsWith(`${setting}.`) && !MOVED.test(one));
  const fields = below.map((one) => one.slice(setting.length + 1)).filter((key) => !key.includes('.'));
  const drawn = fields.map((key) => [key, valuesOf(`${setting}.${key}`)] as const);
  return Object.fromEntries(drawn.filter(([, values]) => values)) as Record<string, fc.Arbitrary<unknown>>;
}

/** One patch of the main document, and one for each kind. */
const patches = fc.tuple(
  fc.record({ machine: valuesOf('machine')!, cluster: valuesOf('cluster')! }),
  ...Object.keys(TYPES)
    .filter((kind) => /^[A-Z]\w+$/.test(kind))
    .map((kind) =>
      valuesOf(kind)!.map((fields) => ({
        ...{ apiVersion: 'v1alpha1', kind, ...(fields as object) },
        ...(`${kind}.name` in TYPES && { name: kind === 'VolumeConfig' ? 'EPHEMERAL' : kind.toLowerCase() }),
      })),
    ),
);

type Path = (string | number)[];

function leavesOf(value: unknown, path: Path = []): [Path, unknown][] {
  if (typeof value !== 'object' || isDeepStrictEqual(value, [])) return [[path, value]];
  return Object.entries(value!).flatMap(([key, inner]) =>
    leavesOf(inner, [...path, Array.isArray(value) ? +key : key]),
  );
}

/** In a list, any entry may have it. Talos reads no value as the empty text. */
function has(whole: unknown, [key, ...rest]: Path, value: unknown): boolean {
  if (key === undefined) return isDeepStrictEqual(whole === null ? '' : whole, value);
  if (typeof key === 'string') return has(valueAt(whole, [key]), rest, value);
  return Array.isArray(whole) && whole.some((entry) => has(entry, rest, value));
}

describe("patches that are drawn from Talos' schema", function () {
  this.timeout(120_000);
  const restore = savedVariables();

  before(async () => {
    process.env['PROX_OPS_TALOSCTL'] = (await ensureTools(['talosctl'])).talosctl;
  });
  after(restore);

  it('reach a node with Talos 1.14 value by value, unless `config check` names the value', async () => {
    const secrets = await newSecrets();
    const base = validate(smallStack({ releases: { active: 'a', a: { talos: 'v1.14.8', kubernetes: 'v1.35.0' } } }));
    const { first } = planCluster(base);
    const arrived = new Set<string>();
    for (const own of await fc.sample(patches, { seed: SEED, numRuns: 6 })) {
      const nodes = { ...base.nodes, [first.name]: { ...base.nodes[first.name]!, patches: own } };
      const config = { ...base, nodes };
      const node = planCluster(config).first;
      const text = await renderMachine(config, node, secrets, patchLayers(config, node, 'image'));
      const documents = parseAllDocuments(text).map((one) => one.toJS());
      const named = [...(await lostValues(config)), ...overwrittenSettings(config)];
      const lost = own.flatMap((patch, index) =>
        leavesOf(patch).flatMap(([path, value]) => {
          const at = `nodes.${first.name}.patches.${index}`;
          const isNamed = named.some(
            (one) =>
              one.path === [at, ...path].join('.') ||
              (one.path === at && one.message.includes(`${path.join('.')} has no effect`)),
          );
          const arrives = has(
            documents.find(({ kind }) => kind === valueAt(patch, ['kind'])),
            path,
            value,
          );
          if (arrives) arrived.add(JSON.stringify(value));
          return arrives || isNamed ? [] : `${at} ${path.join('.')}: ${JSON.stringify(value)}`;
        }),
      );
      assert.deepEqual(lost, [], `seed ${SEED}`);
    }
    for (const value of ['[]', 'false', '0', '""', '"invented"']) assert.ok(arrived.has(value), value);
  });
});
