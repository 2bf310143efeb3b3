import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { patchLayers } from '../../../../../config/machines/machinePatches';
import { planCluster } from '../../../../../config/plan';
import { validate } from '../../../../../config/validate';
import { newSecrets, renderMachine } from '../../../../../driver/stack/renderMachine';
import { riskyChanges } from '../../../../../operations/src/methods/settings/differences';
import {
  isStaged,
  rowsBelow,
  rowsOf,
  settingsOfRow,
  TABLE,
  type SettingRow,
} from '../../../../../operations/src/methods/settings/table';
import { FORMS } from '../../../../../operations/src/talosForm/places';
import { ensureTools } from '../../../../../tools/index';
import { SAMPLES } from '../../../../support/setting-samples';
import { smallStack } from '../../../../support/small-stack';
import { REPOSITORY } from '../../../../support/stack-files';

interface Schema {
  $ref?: string;
  enum?: string[];
  properties?: Record<string, Schema>;
}

/** Virtual machines inside a node. Without a row, a boot proves each change. */
const OF_HYPERVISOR = /^(VirtualMachine(Profile)?|ContentLibrary|StoragePool)Config$/;

/** The settings in the schema of the pinned talosctl that the table lacks. @param edit changes the schema first. */
function withoutRow(edit = (text: string) => text): string[] {
  const args = ['mod', 'download', '-json', 'github.com/siderolabs/talos/pkg/machinery'];
  const module = execFileSync('go', args, {
    cwd: join(REPOSITORY, 'tools/talosctl'),
    encoding: 'utf8',
    timeout: 300_000,
  });
  const file = join((JSON.parse(module) as { Dir: string }).Dir, 'config/schemas/config.schema.json');
  const { $defs, oneOf } = JSON.parse(edit(readFileSync(file, 'utf8'))) as {
    $defs: Record<string, Schema>;
    oneOf: Schema[];
  };
  const fieldsOf = (schema: Schema) => ($defs[schema.$ref?.split('/').at(-1) ?? ''] ?? schema).properties ?? {};
  const walk = (path: string[], schema: Schema): string[] => {
    const name = path.join('.');
    const [kind = '', field = ''] = path;
    const { fields: moved = {}, whole, knows } = FORMS[kind] ?? {};
    const hasOlderForm = field in moved || (whole !== undefined && (knows?.split(' ').includes(field) ?? true));
    if (rowsOf(name).length > 0 || hasOlderForm || OF_HYPERVISOR.test(kind)) return [];
    if (name !== '' && rowsBelow(name).length === 0 && !(name in FORMS)) return [name];
    const fields = Object.entries(fieldsOf(schema)).filter(
      ([key]) => path.length > 1 || !/^(apiVersion|kind|name)$/.test(key),
    );
    return fields.flatMap(([key, field]) => walk([...path, key], field));
  };
  return oneOf.flatMap((schema) => walk(fieldsOf(schema).kind?.enum ?? [], schema));
}

describe('the table of Talos settings', () => {
  const rows = Object.values<SettingRow>(TABLE);

  it('has a row for each document kind and field of the pinned talosctl', () => {
    assert.deepEqual(withoutRow(), []);
    const renamed = (text: string) => text.replaceAll(/"(ZswapConfig|wakeOnLan|nodeAddressSortAlgorithm)"/g, '"$1New"');
    assert.deepEqual(withoutRow(renamed), [
      'ZswapConfigNew',
      'EthernetConfig.wakeOnLanNew',
      'machine.features.nodeAddressSortAlgorithmNew',
    ]);
  });

  it('keeps the settings that are part of the description of existing VMs', () => {
    const staged = rows.flatMap(settingsOfRow).filter((name) => /^[a-z]/.test(name) && isStaged(name.split('.')));
    assert.equal(
      [...new Set(staged)].sort().join(' ').replaceAll('machine.', ''),
      'baseRuntimeSpecOverrides disks env features.apidCheckExtKeyUsage features.diskQuotaSupport features.rbac ' +
        'features.stableHostname features.trustdCheckExtKeyUsage files systemDiskEncryption type udev',
    );
  });

  describe('with a configuration that talosctl has rendered', () => {
    const config = validate(smallStack({ releases: { active: 'a', a: { talos: 'v1.13.0', kubernetes: 'v1.35.0' } } }));
    const program = process.env.PROX_OPS_TALOSCTL;
    let secrets: string;

    before(async () => {
      process.env.PROX_OPS_TALOSCTL = (await ensureTools(['talosctl'])).talosctl;
      secrets = await newSecrets();
    });
    after(() => {
      if (program === undefined) delete process.env.PROX_OPS_TALOSCTL;
      else process.env.PROX_OPS_TALOSCTL = program;
    });

    for (const [id, { before = [], after, role = 'worker' as const }] of Object.entries(SAMPLES))
      it(`finds the row ${id}`, async () => {
        const node = { ...planCluster(config).first, role, nics: [] };
        const render = (patches: object[]) =>
          renderMachine(config, node, secrets, [...patchLayers(config, node, 'image'), ...patches]);
        const found = riskyChanges(await render(before), await render(after)).map(({ because }) => because);
        assert.deepEqual([...new Set(found)], id === 'labels' ? [] : [TABLE[id as keyof typeof TABLE].because]);
      });
  });
});
