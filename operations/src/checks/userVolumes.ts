import { holds, talosAddress } from '../clients/kubernetesObjects.js';
import { describeMissing, missingVolumes } from '../storage/dataDisk.js';
import { askNodes } from '../clients/askNodes.js';
import { isChecked, verdict, type Check, type CheckContext, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { nextBootFindings } from '../node/bootGuard.js';
import { problemsOfVolumes } from '../node/nextBoot.js';
import { onError } from '../runtime/errors.js';
import { keyOf } from '../clients/diskSlots.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import type { NodeTarget } from '../runtime/contract/contract.js';
import { proxOps } from '../runtime/findings/remedy.js';

/** Talos reports a machine as ready without its user volumes. A rollout asks only the node that it has changed. */
export const userVolumesCheck: Check = {
  id: 'volumes',
  describe: 'Talos has mounted every user volume, and can open all volumes at the next boot',
  how: 'Talos: volumestatuses, mountstatuses and machineconfig of every node that is Ready. Proxmox: the disks of its VM',
  run: async (ctx) => {
    const nodes = (await ctx.view.nodes()).flatMap((node) => {
      const address = talosAddress(node);
      const { name } = node.metadata;
      return address !== undefined && holds(node, 'Ready') && isChecked(ctx, name) ? [{ name, address }] : [];
    });
    const answers = [...(await askNodes(nodes, ({ name, address }) => symptomsOf(ctx, name, address)))];
    const withDisks = (ctx.withDataDisks ?? []).filter(({ name }) => nodes.some((node) => node.name === name));
    const detached = await Promise.all(
      withDisks.map((node) => detachedDisks(ctx, node).catch(onError([ProxmoxError], () => undefined))),
    );
    const problems = [
      ...answers.flatMap(([, answer]) => ('found' in answer ? answer.found : [])),
      ...detached.flatMap((found) => found ?? []),
    ];
    const unreachable = answers.filter(([, answer]) => 'trouble' in answer).map(([name]) => name);
    if (detached.includes(undefined)) unreachable.push('Proxmox');
    const unknown = unreachable.length > 0 ? `; no answer from ${unreachable.join(', ')}` : '';
    return verdict(problems, 'mounted user volumes', `none is missing${unknown}`);
  },
};

/** Linux keeps a file system mounted when its disk is unplugged. */
async function detachedDisks(
  { session }: CheckContext,
  { name, vmId, dataSlots = [1] }: NodeTarget,
): Promise<Finding[]> {
  const { config } = (await session.proxmox.vm(vmId)) ?? {};
  return dataSlots
    .map((slot) => keyOf({ slot }))
    .filter((key) => config && config[key] === undefined)
    .map((key) =>
      symptom(
        `${name}: its data disk ${key} is detached`,
        `VM ${vmId} of ${name} lacks its data disk ${key}. To see what to do: ${proxOps('status')}`,
      ),
    );
}

async function symptomsOf(
  { session: { talos }, settings }: CheckContext,
  name: string,
  address: string,
): Promise<Finding[]> {
  const volumes = await talos.volumes(address);
  const missing = missingVolumes(volumes).map((volume) =>
    symptom(`${name}: ${describeMissing(volume)}`, `On ${name}, the user volume ${describeMissing(volume)}.`),
  );
  const atBoot = await problemsOfVolumes(talos, address, volumes).catch((error: unknown) => {
    if (missing.length === 0) throw error;
    return [];
  });
  const later = nextBootFindings(name, atBoot, 'none', settings).map(({ message, next }) =>
    symptom(message.replace(/\.$/, ''), { message, ...(next && { next }) }),
  );
  return [...missing, ...later];
}
