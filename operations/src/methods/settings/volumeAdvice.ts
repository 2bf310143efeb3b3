import { parseBytes, valueAt } from '../../runtime/values.js';
import type { ChangedValues } from './conditions.js';

/* What to do instead of a change that an existing volume cannot get. */

export const anotherVolume = (): string => 'add a volume with another name, and move the data there.';

export function growOrMove({ before, after }: ChangedValues): string {
  const [size, nextSize] = [before, after].map((one) => parseBytes(valueAt(one, ['maxSize']) ?? ''));
  return Number(nextSize) > Number(size) ? 'add grow: true next to its larger maxSize.' : anotherVolume();
}
