import { isDeepStrictEqual } from 'node:util';
import { TalosError, type Talos } from '@prox-ops/operations/clients/talos';
import { ended } from '@prox-ops/operations/runtime/words';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { newParts, readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { withoutDecrypted } from '../../config/reading/sops';
import { redactSecretShapes } from '../../config/values/secretShapes';
import type { StackState } from '../engine/state';
import { Blocked } from '../run/exit';
import { appliedConfiguration } from './machines/compare';

/**
 * talosctl cannot validate what is new in Talos 1.14, so a node with that release does: the node itself, or one of its
 * role. Nothing is known if there is none, or if it does not answer. @throws Blocked if it refuses the configuration.
 */
export async function refuseInvalid(
  talos: Talos,
  state: StackState,
  { name, role }: { name: string; role: string },
  configuration: string,
): Promise<void> {
  const [applied, next] = [appliedConfiguration(state, name) ?? '', configuration].map(documentsOf);
  if (!next?.some((one) => newParts(one).length > 0) || isDeepStrictEqual(applied, next)) return;
  const able = state
    .joinedNodes()
    .filter((one) => one.role === role && readsNewForm(state.releaseOf(one.name)?.talos ?? ''));
  const asked = able.find((one) => one.name === name) ?? able[0];
  try {
    if (asked) await talos.applyConfiguration(asked.address, configuration, 'dry-run');
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    const [, reason] = /code = InvalidArgument desc = (.*)/s.exec(error.message) ?? [];
    if (reason === undefined) return;
    throw new Blocked(
      `Talos refuses the next machine configuration of ${name}: ${ended(withoutDecrypted(redactSecretShapes(reason)))}\n` +
        `Correct the patches in the stack file: talos.patches, or nodes.${name}.patches.`,
    );
  }
}
