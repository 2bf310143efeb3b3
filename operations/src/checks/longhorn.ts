import { leftToRebuild, usedVolumes, type UsedVolume } from '../storage/longhorn/longhorn.js';
import { skipped, verdict, type Check, type Symptom } from '../cluster/check.js';
import { counted } from '../runtime/words.js';

/** After a node was replaced without its data disk, Longhorn copies its replicas again before the next node leaves. */
export const longhornCheck: Check = {
  id: 'longhorn',
  describe: 'Longhorn has all replicas of the volumes that pods use',
  how: 'Kubernetes: Longhorn volumes and engines',
  excusable: true,
  run: async ({ session }) => {
    const volumes = await usedVolumes(session.kubernetes);
    if (!volumes) return skipped('no Longhorn');
    const problems = volumes.filter(({ robustness }) => robustness !== 'healthy').flatMap(problemsOf);
    return verdict(problems, 'healthy volumes', counted(volumes.length, 'volume'));
  },
};

/** One for each missing replica: a volume that has always lacked one must still get back the one that it loses now. */
function problemsOf(volume: UsedVolume): Symptom[] {
  const { name, robustness, state, missing } = volume;
  return Array.from({ length: Math.max(1, missing) }, (_, index) => ({
    key: index === 0 ? name : `${name} lacks ${index + 1}`,
    text: `Longhorn volume ${name} is ${state}${index === 0 ? '' : ` and lacks ${index + 1} replicas`}`,
    message: `The Longhorn volume ${name} is ${state}${missing > 1 ? `, and lacks ${missing} replicas` : ''}.`,
    ...(robustness === 'degraded' && { recovering: true, left: leftToRebuild([volume]) }),
  }));
}
