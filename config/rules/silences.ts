import { Problem } from '../problem';
import { rule, type Rule } from './rule';

/** There is one way to Alertmanager. */
export const SILENCE_RULES: Rule[] = [
  rule(['rollout'], ({ rollout: { silences } }) => {
    if (!silences) return [];
    const { url, service, labels, alerts } = silences;
    const at = ['rollout', 'silences'];
    if ((url === undefined) === (service === undefined))
      return [new Problem(at, 'either service or url', url === undefined ? 'neither' : 'both')];
    return labels.length + alerts.length > 0 ? [] : [new Problem(at, 'an entry in labels or alerts', 'none')];
  }),
];
