import { holds, talosAddress, type Node } from '../clients/kubernetesObjects.js';
import { describeMissing, missingVolumes } from '../storage/dataDisk.js';
import { askNodes } from '../clients/askNodes.js';
import { isChecked, verdict, type Check, type CheckContext, type Symptom, symptom } from '../cluster/check.js';
import { nextBootFindings } from '../node/bootGuard.js';
import { problemsOfVolumes } from '../node/nextBoot.js';
import { mismatchText } from '../runtime/errors.js';

/** Talos reports a machine as ready without its user volumes. A rollout asks only the node that it has changed. */
export const userVolumesCheck: Check = {
  id: 'volumes',
  describe: 'Talos has mounted every user volume, and can open all volumes at the next boot',
  how: 'Talos: volumestatuses, mountstatuses and machineconfig of every node that is Ready',
  run: async (ctx) => {
    const { kubernetes } = ctx.session;
    const nodes = ((await kubernetes.list<Node>('/api/v1/nodes')) ?? []).flatMap((node) => {
      const address = talosAddress(node);
      const { name } = node.metadata;
      return address !== undefined && holds(node, 'Ready') && isChecked(ctx, name) ? [{ name, address }] : [];
    });
    const answers = [...(await askNodes(nodes, ({ name, address }) => symptomsOf(ctx, name, address)))];
    const problems = answers.flatMap(([, answer]) => ('found' in answer ? answer.found : []));
    const silent = answers.filter(([, answer]) => 'trouble' in answer).map(([name]) => name);
    const unknown = silent.length > 0 ? `; no answer from ${silent.join(', ')}` : '';
    return verdict(problems, 'mounted user volumes', `none is missing${unknown}`);
  },
};

async function symptomsOf(
  { session: { talos }, settings }: CheckContext,
  name: string,
  address: string,
): Promise<Symptom[]> {
  const volumes = await talos.volumes(address);
  const missing = missingVolumes(volumes).map((volume) =>
    symptom(`${name}: ${describeMissing(volume)}`, `On ${name}, the user volume ${describeMissing(volume)}.`),
  );
  const atBoot = await problemsOfVolumes(talos, address, volumes).catch((error: unknown) => {
    if (missing.length === 0) throw error;
    return [];
  });
  const later = nextBootFindings(name, atBoot, 'none', settings).map((finding) => ({
    ...symptom(mismatchText(finding).replace(/\.$/, ''), mismatchText(finding)),
    remedy: finding.remedy,
  }));
  return [...missing, ...later];
}
