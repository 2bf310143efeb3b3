import { onError } from '@prox-ops/operations/runtime/errors';
import { named } from '@prox-ops/operations/runtime/words';
import { asWritten } from '@prox-ops/operations/talosForm/documents';
import { parse } from 'yaml';
import { namedBackend } from '../../engine/project/backend';
import { readableStack } from '../../engine/project/project';
import { nestedSecrets, type Plaintexts, withPlaintexts } from '../../engine/access/stackSecrets';
import { StackState } from '../../engine/state/state';
import { provideTalosctl } from '../../engine/access/talosctl';
import { NoState } from '../../engine/state/unreadableState';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { clusterSecrets, render } from '../../plan/machines/render';
import { yamlText, HIDDEN, withoutSecrets } from '../../plan/machines/shown';
import { CommandError } from '../../run/exit';
import { nestedTexts } from '../../stack/references';
import { newSecrets } from '../../stack/renderMachine';
import { type CommonOptions, projectFrom } from './options';
import { StackView } from '../../engine/view';
import { imageKeyOf, ownImageOf } from '../../../config/nodes/images';
import { decryptedValues } from '../../../config/reading/sops';
import { isMapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { SecretFilter } from '../../run/secretFilter';
import { currentSchematicId } from '../../engine/state/schematics';

/** `prox-ops config render NODE`: prints a node's machine configuration without its secrets. It asks no machine. */
export async function configRenderCommand(name: string, options: CommonOptions): Promise<void> {
  const project = projectFrom(options);
  const stack = readableStack(project);
  // A stack file that was only copied here has no state yet.
  const hasState = namedBackend(project.directory) !== undefined;
  if (hasState) await previewRollbacks(project, stack);
  const view = new StackView(stack);
  const config = await view.config();
  const names = Object.keys(config.nodes);
  if (!names.includes(name))
    throw new CommandError(`The stack file has no node ${name}. Its nodes are ${named(names, Infinity)}.`);
  const unbuilt = new StackState({ version: 3, deployment: {} });
  const [state, plaintexts] = await Promise.all([
    hasState ? view.state().catch(onError([NoState], () => unbuilt)) : unbuilt,
    nestedSecrets(stack),
    provideTalosctl(),
  ]);
  // Before the first build, any secrets will do, because none of them is shown.
  const bundle = await (state.isBuilt() ? clusterSecrets(stack, config, state) : newSecrets());
  const documents = await shownConfiguration({ config, state, bundle, plaintexts }, name);
  const text =
    options.json === true ? `${JSON.stringify(documents, null, 2)}\n` : documents.map(yamlText).join('---\n');
  process.stdout.write(text);
}

interface RenderingSources {
  config: StackConfig;
  state: Pick<StackState, 'resources'>;
  /** The text of a secrets.yaml. */
  bundle: string;
  plaintexts: Plaintexts;
}

/**
 * The documents of the machine configuration that the stack file gives a node. They hide what a plan hides, and each value of
 * the bundle or of an encrypted patch, wherever it is. @throws Blocked.
 */
export async function shownConfiguration(sources: RenderingSources, name: string): Promise<unknown[]> {
  const { config, bundle, plaintexts } = sources;
  const text = await render(withPlaintexts(config, plaintexts), name, bundle, schematicOf(sources, name));
  const known = new Set([...nestedTexts(parse(bundle)), ...plaintexts.values(), ...decryptedValues()]);
  // Talos may have escaped or encoded a value.
  const filter = new SecretFilter();
  for (const secret of known) filter.addText(secret);
  const hide = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(hide);
    if (isMapping(value)) return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, hide(inner)]));
    if (typeof value !== 'string' && typeof value !== 'number') return value;
    return value !== '' && (known.has(String(value)) || filter.clean(value) !== value) ? HIDDEN : value;
  };
  return asWritten(text).map((document) => hide(withoutSecrets(document, [])));
}

/** Undefined if the image factory has yet to compute the id. */
function schematicOf({ config, state }: RenderingSources, name: string): string | undefined {
  const node = config.nodes[name];
  if (!node) return undefined;
  const own = ownImageOf(config, imageKeyOf(config, node))?.installer;
  return own ?? currentSchematicId(config, state, node.variant);
}
