import { isOlderEtcd } from '@prox-ops/operations/cluster/etcdVersions';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract';
import { Upgrade, UpgradeRollback } from '@prox-ops/operations/methods/inPlace/inPlace';
import { KubernetesUpdate } from '@prox-ops/operations/methods/inPlace/kubernetesInPlace';
import type { Method } from '@prox-ops/operations/procedure/changeNodes';
import { etcdOf } from '../../../config/etcd';
import { installerImage } from '../../../config/plan';
import type { Slot } from '../../../config/schema';
import { OWN_PACK } from '../../engine/policyPacks';
import { CONFIGURATION_TYPE, readState } from '../../engine/state';
import type { PlannedNode } from '../../plan/plan';
import { wantedSchematics } from '../../plan/staleness';
import { CommandError } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { filePorts, stackFileOf } from '../../stack/stackFile';
import { stepOptions } from '../procedureRun';
import type { RunningNode } from '../runningNode';
import { applyUpdate, type ReplacementOptions } from '../update';
import { recordInState } from './recordInState';

/** The release of the stack file. The image factory chose its schematic's id, which is in the state by now. */
export async function wantedRelease(
  { stack }: ReplacementOptions,
  { planned, inputs }: RunningNode,
  { keepsRelease }: PlannedNode,
): Promise<ReleaseTarget> {
  const schematic = wantedSchematics(await readState(stack))[planned.variant];
  if (schematic === undefined)
    throw new CommandError(`Expected the schematic '${planned.variant}' in the stack's state, found none.`);
  // A new Kubernetes follows as another change.
  return { ...planned.release, schematic, ...(keepsRelease && { kubernetes: inputs.release.kubernetes }) };
}

export class TalosUpgrade extends Upgrade {
  constructor(
    private readonly options: ReplacementOptions,
    private readonly node: PlannedNode,
    private readonly running: RunningNode,
    private readonly release: ReleaseTarget,
  ) {
    const { config, inputs } = running;
    const image = installerImage(config, release.schematic, release.talos);
    super({ ...inputs, release }, stepOptions(options, node.name), image);
  }

  override async join(): Promise<void> {
    const { options, node, running, release } = this;
    const { name } = node;
    await super.join();
    await recordInState(options, running.planned, node, {
      what: `Talos ${node.to}`,
      again: `prox-ops upgrade ${name}`,
      run: node.keepsRelease ? { changedInPlace: { [name]: { release } } } : { upgradedInPlace: [name] },
    });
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
  /** @param back for a rollback: the slot to which the node returns. `withoutApi`: see `isWithoutApi`. */
  constructor(
    private readonly options: ReplacementOptions,
    private readonly node: PlannedNode,
    private readonly running: RunningNode,
    private readonly back?: { slot: Slot; withoutApi: boolean },
  ) {
    const { name, urns, part = 'kubelet' } = node;
    const { config, planned, inputs } = running;
    const { kubernetes } = (back && config.releases[back.slot]) ?? planned.release;
    const apply = (): Promise<void> =>
      applyUpdate(options, {
        targets: urns.filter((urn) => splitUrn(urn).type === CONFIGURATION_TYPE),
        run: {
          onlyNodes: [name],
          ...(part === 'control plane' && { keptKubelets: { [name]: inputs.release.kubernetes } }),
          ...(back && { slots: { [name]: back.slot } }),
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
      back?.withoutApi,
    );
  }

  override async join(): Promise<void> {
    const { options, node, running } = this;
    await super.join();
    const what = `Kubernetes ${running.planned.release.kubernetes}`;
    const record = { what, again: `prox-ops roll --nodes ${node.name}`, run: { upgradedInPlace: [node.name] } };
    if (node.part === 'kubelet' && !this.back) await recordInState(options, running.planned, node, record);
  }
}
