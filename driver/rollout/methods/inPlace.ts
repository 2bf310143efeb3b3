import { isOlderEtcd, type ReleaseTarget } from '@prox-ops/operations';
import { Upgrade, UpgradeRollback } from '@prox-ops/operations/inPlace/inPlace';
import { KubernetesUpdate } from '@prox-ops/operations/inPlace/kubernetesInPlace';
import type { Method } from '@prox-ops/operations/procedure/changeNodes';
import { etcdOf } from '../../../config/etcd';
import { installerImage } from '../../../config/plan';
import type { Slot } from '../../../config/schema';
import { OWN_PACK } from '../../engine/policyPacks';
import { recordUpgrade } from '../../engine/repairs/repairs';
import { CONFIGURATION_TYPE, readState } from '../../engine/state';
import type { PlannedNode } from '../../plan/plan';
import { wantedSchematics } from '../../plan/staleness';
import { CommandError, messageOf } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { filePorts, stackFileOf } from '../../stack/stackFile';
import { policyPacksFor } from '../policyChecks';
import { stepOptions } from '../procedureRun';
import type { RunningNode } from '../runningNode';
import { applyUpdate, type ReplacementOptions } from '../update';

/** The release of the stack file. The image factory chose its schematic's id, which is in the state by now. */
export async function wantedRelease({ stack }: ReplacementOptions, { planned }: RunningNode): Promise<ReleaseTarget> {
  const schematic = wantedSchematics(await readState(stack))[planned.variant];
  if (schematic === undefined)
    throw new CommandError(`Expected the schematic '${planned.variant}' in the stack's state, found none.`);
  return { ...planned.release, schematic };
}

export class TalosUpgrade extends Upgrade {
  constructor(
    private readonly options: ReplacementOptions,
    private readonly node: PlannedNode,
    private readonly running: RunningNode,
    release: ReleaseTarget,
  ) {
    const { config, inputs } = running;
    const image = installerImage(config, release.schematic, release.talos);
    super({ ...inputs, release }, stepOptions(options, node.name), image, inputs.release);
  }

  override async join(): Promise<void> {
    const { options, node, running } = this;
    await super.join();
    await recordInState(options, running, node, `Talos ${node.to}`, `prox-ops upgrade ${node.name}`);
    await filePorts(options.stack).forgetAdopted(stackFileOf(options.stack), node.name);
  }
}

/** Installs the release that the state still has for the node. @param release the one that it was upgraded to. */
export function talosRollback(
  options: ReplacementOptions,
  running: RunningNode,
  release: ReleaseTarget,
  withoutApi = false,
): Method {
  const { config, inputs, joined = inputs.release } = running;
  const { name } = inputs.node;
  const [etcd, newer] = [joined, release].map(({ talos }) => etcdOf(config, name, talos));
  const previous = {
    image: installerImage(config, joined.schematic, joined.talos),
    release: joined,
    ...(etcd !== undefined && isOlderEtcd(etcd, newer) && { etcd }),
  };
  return new UpgradeRollback({ ...inputs, release }, stepOptions(options, name), previous, withoutApi);
}

/** The state gets the new release only after the kubelet's part. Until then, the next roll resumes the update. */
export class KubernetesPartUpdate extends KubernetesUpdate {
  /** @param back the slot to which the only control plane returns, because its API server does not start. */
  constructor(
    private readonly options: ReplacementOptions,
    private readonly node: PlannedNode,
    private readonly running: RunningNode,
    back?: Slot,
  ) {
    const { name, urns, part = 'kubelet' } = node;
    const { config, planned, inputs } = running;
    const { kubernetes } = (back && config.releases[back]) ?? planned.release;
    const apply = (): Promise<void> =>
      applyUpdate(options, {
        targets: urns.filter((urn) => splitUrn(urn).type === CONFIGURATION_TYPE),
        run: {
          onlyNodes: [name],
          ...(part === 'control plane' && { keptKubelets: { [name]: inputs.release.kubernetes } }),
          ...(back && { slots: { [name]: back } }),
        },
        message: `prox-ops roll: Kubernetes of ${name}, ${part}`,
        signal: undefined,
        // Our own policies refuse a node whose control plane and kubelet have different versions.
        policyPacks: (options.policyPacks ?? []).filter((pack) => pack !== OWN_PACK),
      });
    super(
      { ...inputs, release: { ...inputs.release, kubernetes } },
      stepOptions(options, name),
      { part, apply },
      back !== undefined,
    );
  }

  override async join(): Promise<void> {
    const { options, node, running } = this;
    await super.join();
    const what = `Kubernetes ${running.planned.release.kubernetes}`;
    if (node.part === 'kubelet')
      await recordInState(options, running, node, what, `prox-ops roll --nodes ${node.name}`);
  }
}

/** Makes the state describe the machine as it is now. Otherwise the next update would replace its VM. */
async function recordInState(
  options: ReplacementOptions,
  { planned }: RunningNode,
  node: PlannedNode,
  what: string,
  again: string,
): Promise<void> {
  const { name, urns } = node;
  const report = (message: string): void => options.log.progress(message, name);
  report(`runs ${what}: recording that in the state`);
  try {
    await recordUpgrade(options.stack, name, planned.templateVmId, { report });
    await applyUpdate(options, {
      targets: urns,
      run: { upgradedInPlace: [name] },
      message: `prox-ops: ${name} runs ${what}`,
      signal: undefined,
      policyPacks: policyPacksFor(options, [node]),
    });
  } catch (error) {
    const next = `${name} runs ${what} and is in service, but the state does not have that yet. Fix the error, then: ${again}`;
    throw new CommandError(`${messageOf(error)}\n${next}`);
  }
}
