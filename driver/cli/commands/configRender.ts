import { onError } from '@prox-ops/operations/runtime/errors';
import { named } from '@prox-ops/operations/runtime/words';
import { namedBackend } from '../../engine/project/backend';
import { readableStack } from '../../engine/project/project';
import { nestedSecrets } from '../../engine/access/stackSecrets';
import { StackState } from '../../engine/state/state';
import { provideTalosctl } from '../../engine/access/talosctl';
import { NoState } from '../../engine/state/unreadableState';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { clusterSecrets } from '../../plan/machines/render';
import { yamlDocument } from '../../plan/machines/shown';
import { shownConfiguration } from '../../plan/machines/whole';
import { CommandError } from '../../run/exit';
import { newSecrets } from '../../stack/renderMachine';
import { type CommonOptions, projectFrom } from './options';
import { StackView } from '../../engine/view';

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
    options.json === true
      ? `${JSON.stringify(documents, null, 2)}\n`
      : documents.map((document) => yamlDocument(document).toString({ lineWidth: 0 })).join('---\n');
  process.stdout.write(text);
}
