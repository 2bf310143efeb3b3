import type {
  Absence,
  Departure,
  EarlierDepartures,
  LastCopy,
  Notice,
  StorageObstacle,
  StorageSystem,
} from './backend.js';
import { isOnDataDisk, mayBeOnDataDisk, type KeptPlaces } from './dataDisk.js';
import { type AcceptanceSettings, isLossAccepted, missingConsent } from './acceptance.js';
import { person, withText } from '../runtime/findings/ways.js';
import { effectsOf } from '../runtime/contract/nodeChange.js';

export function departureOf(way: Omit<Departure, 'deletes' | 'returns'>, kept: KeptPlaces): Departure {
  const { vm, service } = effectsOf(way);
  const deletes: Departure['deletes'] = (place) => vm !== 'kept' && !(way.isDiskKept && isOnDataDisk(place, kept));
  return { ...way, returns: service !== 'ends', deletes };
}

interface Circumstances {
  settings: AcceptanceSettings;
  /** A system that can move its copies away does so first, so the absence of the node does not matter to it. */
  evacuates?: boolean | undefined;
  others?: Absence['others'];
  earlier?: EarlierDepartures;
}

/** Why a node that is in service may not leave now. Both the plan and the first step of the node ask this. */
export function obstaclesToLeaving(
  systems: readonly StorageSystem[],
  node: string,
  departure: Departure,
  { settings, others = [], earlier, evacuates }: Circumstances,
): StorageObstacle[] {
  return systems.flatMap((system) => [
    ...(system.refusals?.(node, departure) ?? []),
    ...withoutConsent(system.notices?.(node, departure) ?? [], settings),
    ...undeleted(node, system.lastCopies(node, others, earlier, departure), departure, settings),
    ...(departure.isDiskKept && !(evacuates && system.evacuation)
      ? (system.obstacles?.(node, { others, drained: false }) ?? [])
      : []),
  ]);
}

function withoutConsent(notices: Notice[], settings: AcceptanceSettings): StorageObstacle[] {
  return notices.flatMap((notice) => {
    const { code, object, message, next, consent = [] } = notice;
    const option = missingConsent(consent, settings);
    if (option === undefined) return [];
    const accept = `To accept that, add ${option}`;
    return [{ code, object, message, next: next ? withText(next, accept) : person(accept) }];
  });
}

/** Losses that are not accepted block anyway. */
function undeleted(
  node: string,
  copies: LastCopy[],
  { returns, deletes, isDiskKept }: Departure,
  settings: AcceptanceSettings,
): StorageObstacle[] {
  // An unreachable machine cannot confirm what is on its data disk: never ask to delete that.
  const isLost = (copy: LastCopy): boolean => deletes(copy.place) && !(isDiskKept && mayBeOnDataDisk(copy));
  return copies
    .filter((copy) => copy.mustBeDeleted && returns && isLost(copy) && isLossAccepted(copy, settings))
    .map(({ name, object, next }) => ({
      code: 'lost-volume-in-the-way',
      object: `${name} (${object})`,
      message: `The new disk of ${node} could not be used while the lost volume ${name} (${object}) exists, although its loss is accepted.`,
      next,
    }));
}
