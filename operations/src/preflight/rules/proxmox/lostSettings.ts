import type { Node } from '../../../clients/kubernetesObjects.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import type { Step } from '../../../step/step.js';
import { optionFamily } from '../../../vmOptions/optionTable.js';
import { deviceId, devicesIn, type OptionDifference, vmDifferences } from '../../../vmOptions/vmDifferences.js';
import { liveOptions } from '../../../vmOptions/vmOptions.js';
import { isAcceptedMissing, subjectOn } from '../../../workloads/accepted.js';
import { devicesOf } from '../../../workloads/served.js';
import { type Finding, type FindingOrList, findingsAbout, type Ways } from '../../../runtime/findings/finding.js';
import { howToAccept } from '../../../runtime/findings/remedy.js';
import { person, choiceOf } from '../../../runtime/findings/ways.js';
import { aboutSetting } from '../../../runtime/findings/subject.js';
import { refuseBlockers } from '../../../runtime/findings/refusal.js';
import { nextVmOf } from '../../../runtime/contract/nodeChange.js';

const { blocker, warning } = findingsAbout('node');

/** The name of a setting in `rollout.acceptMissing`, behind that of its node. */
export function settingSubject(setting: string): string {
  return setting.replaceAll(/[^\w./-]/g, '-');
}

/**
 * What a node would lose although no change of the stack file asks for it. It blocks until it is accepted.
 * @param waysOfDrift the commands that keep or undo a setting, if it is known as a manual change.
 */
export function lostSettingFindings(
  about: { node: string; topic: Finding['topic'] },
  differences: OptionDifference[],
  nodes: Node[],
  settings: Settings,
  waysOfDrift: (setting: string) => Ways | undefined = () => undefined,
): Finding[] {
  const { node } = about;
  const offered = nodes.filter(({ metadata }) => metadata.name === node).flatMap((one) => Object.keys(devicesOf(one)));
  return differences.flatMap(({ setting, live, next, vanishes, isIntended, toKeep }): FindingOrList => {
    // The health checks wait for the node's extended resources, and some may come from this card.
    const resources = optionFamily(setting) === 'hostpciN' ? offered : [];
    if (!vanishes || (isIntended && resources.length === 0)) return [];
    const details = {
      ...about,
      ...aboutSetting(setting),
      found: `${live} on the machine, and ${next ?? 'none'} in the stack file`,
      message: `${node} would lose its setting ${setting}, because the machine has ${live}, and the stack file ${next === undefined ? 'does not have it' : `has ${next}`}.`,
    };
    const subjects = [settingSubject(setting), ...resources].map((name) => subjectOn(node, name));
    if (isAcceptedMissing(subjects[0], settings))
      return warning('setting-loss-accepted', {
        ...details,
        next: person('Nothing to do: rollout.acceptMissing lets it go.'),
      });
    const keep = toKeep === undefined ? 'The stack file has no key for it.' : `To keep it, ${toKeep}`;
    const only = resources.length > 1 ? ' (leave out the resources of other devices)' : '';
    const accept = howToAccept(subjects);
    const described = { keep: { text: keep }, undo: { text: `To let it go${only}: ${accept}` } };
    // The ways out of a manual change do not include the resources of a card.
    const ways = resources.length > 0 ? described : waysOfDrift(setting);
    return blocker('setting-lost', { ...details, next: choiceOf(ways ?? described), ...(ways && { ways }) });
  });
}

/**
 * The same for the first step of a replacement, which a plain `pulumi up` runs, too. A step does not get the state of the VM,
 * so it compares only which devices exist. @throws Refusal.
 */
export async function refuseLostDevices({ session, node, settings, ctx, report }: Step, nodes: Node[]): Promise<void> {
  const devices = nextVmOf(ctx.change)?.devices;
  if (!devices) return;
  const { next, former } = devices;
  const live = devicesIn(liveOptions((await session.proxmox.vm(node.vmId))?.config ?? {}, node.vmId));
  const differences = vmDifferences(live, next)
    .filter(({ part }) => part === undefined)
    .map(({ option, ...difference }) => ({
      ...difference,
      isIntended: former?.includes(deviceId(option, live[option])) ?? OF_FORMAT_2.test(deviceId(option, live[option])),
      toKeep: 'add the lines that npx prox-ops plan shows',
    }));
  for (const lost of lostSettingFindings({ node: node.name, topic: 'proxmox' }, differences, nodes, settings)) {
    refuseBlockers([lost]);
    report(`the next VM lacks ${lost.object}: ${lost.found}`);
  }
}

/** A state up to format 2 has no list of devices. Its stack file may have described these. */
const OF_FORMAT_2 = /^(netN |hostpciN |efidisk0)/;
