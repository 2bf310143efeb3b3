import { isDeepStrictEqual } from 'node:util';
import { xorWith } from 'es-toolkit/array/xorWith';
import { parseBytes, isEmpty, isMapping, secondsOf, valueAt } from '../../runtime/values.js';
import { areSameSubnets } from './subnets.js';

/*
 * Only for settings that a running Talos accepts. It compares the others as text, so it would refuse another spelling
 * although no reboot was planned.
 */
const SELECTS_ADDRESSES = /^(validSubnets|advertisedSubnets|listenSubnets)$/;
const SIZES = /^(minSize|maxSize)$/;
const DURATIONS = /^(interval|timeout|bootTimeout|sampleInterval|certLifetime)$/;
/** Their order and their repetitions have no effect. */
const SETS = /^(certSANs|modules)$/;
/** Parents of such settings, which the table of settings treats as one value. */
const PARENTS = /^(nodeIP|provisioning|trim|scrub|time)$/;

/** Whether two values of the setting `key` are only written in different ways. */
export function meansTheSame(key: string, before: unknown, after: unknown): boolean {
  if (isDeepStrictEqual(before, after) || (isEmpty(before) && isEmpty(after))) return true;
  if (PARENTS.test(key) && isMapping(before) && isMapping(after))
    return Object.keys({ ...before, ...after }).every((field) => meansTheSame(field, before[field], after[field]));
  if (key === 'imageCache') return !valueAt(before, ['localEnabled']) === !valueAt(after, ['localEnabled']);
  if (SIZES.test(key)) return parseBytes(before) > 0 && parseBytes(before) === parseBytes(after);
  if (DURATIONS.test(key)) return (secondsOf(String(before)) ?? NaN) === secondsOf(String(after));
  if (SETS.test(key) && Array.isArray(before) && Array.isArray(after))
    return xorWith(before, after, isDeepStrictEqual).length === 0;
  return SELECTS_ADDRESSES.test(key) && areSameSubnets(before, after);
}
