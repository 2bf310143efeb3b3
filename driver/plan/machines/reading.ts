import { type TalosCli, TalosError } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { withRetry } from '@prox-ops/operations/node/unlessDown';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Sides } from '../drift/sides';
import type { MachineReading, Renewal } from './compare';
import { readImage } from './image';

/** Why the machine or the VM of a node was not read. */
export interface UnreadParts {
  unread?: string | undefined;
  unreadVm?: string | undefined;
}

/**
 * What the comparison of the cluster has read of a node, and the contents of its image if it gets another one.
 * @param sides undefined for a node that has never joined. @param answers false for a machine that is known to be down.
 */
export async function readingOf(
  talos: Pick<TalosCli, 'specs'>,
  sides: Pick<Sides, 'live' | 'recorded'> | undefined,
  gets: Renewal,
  answers: boolean,
): Promise<MachineReading & UnreadParts> {
  if (!sides) return {};
  const { configuration, stored, image, options, mismatches = [], vmTrouble } = sides.live;
  // Another VM has its own findings.
  const ofVm = {
    options: mismatches.length === 0 ? options : undefined,
    unreadVm: gets === 'vm' && !options ? vmTrouble : undefined,
  };
  if (!answers) return { ...ofVm, unread: 'a node that is not Ready' };
  if (configuration === undefined && image && 'trouble' in image) return { ...ofVm, unread: image.trouble };
  const read = { ...ofVm, configuration, stored };
  if (gets === 'configuration') return read;
  return withRetry(() => readImage(talos, sides.recorded.node.address)).then(
    (contents) => ({ ...read, image: contents }),
    onError([TalosError, UnexpectedOutput], ({ message }) => ({ ...read, unread: message })),
  );
}
