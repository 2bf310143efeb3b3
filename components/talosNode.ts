import type { NextMachine, NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { configurationDigest } from '@prox-ops/operations/talosForm/digest';
import { nodeInRun, runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { STEP, stepsOf } from '@prox-ops/operations/runtime/contract/table';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { deviceSlots } from '@prox-ops/operations/vmOptions/vmDifferences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import * as pulumi from '@pulumi/pulumi';
import type * as talos from '@pulumiverse/talos';
import { noDiskFor, noNewVm } from '../config/nodes/images';
import { targetOf } from '../config/plan';
import { describeNextMachine } from './nextMachine';
import { taintsOf } from '../config/values/taints';
import { furtherOptions, vmNeedsOf, nextVmOf, usesFirewall, vmHardware } from '../config/machines/vmHardware';
import { dependAfter, type Prerequisite, resolved } from './after';
import { DataDisk, DataDiskSize, oldDiskGuards } from './lifecycle/dataDisk';
import {
  firewallHooks,
  type FirewallHooks,
  systemDiskHook,
  vmOptionsHook,
  ownMachineGuard,
  ownMachineWait,
} from './lifecycle/machineHooks';
import { diskGuard } from './lifecycle/vmGuards';
import { NodeIdentity } from './lifecycle/nodeIdentity';
import { RESOURCE_OF } from './lifecycle/steps';
import { settingsGuards, type SettingsGuards } from './lifecycle/settingsGuards';
import { forThisRun } from '../config/run/overrides';
import { permanentSettingsGuard } from './permanentSettings';
import { withoutNewPlaceholders } from './placeholderGuard';
import { MachineConfiguration, machineConfiguration, nextSchematic, type TalosNodeArgs } from './machineConfiguration';
import { guardedNode, tagsWithOwnership, nodeDescription, NodeVm, nodeVmArgs, recordedHardware } from './nodeVm';
import type { DataDiskPlan } from '../config/nodes/placement';
import { WHILE_OFF } from '../config/planner/vmProperties';
import { DeletionGuard } from './lifecycle/deletionGuard';

/** The first and the last of a node's join steps. */
export interface JoinSteps {
  /** Exists once the kubelet has registered the node. */
  ready: pulumi.Resource;
  /** Exists once the node has passed the health checks. */
  joined: pulumi.Resource;
}

/**
 * One node: its identity, its VM, its machine configuration, and (after `guard`) its lifecycle resources. Creating them
 * lets the node join the cluster, deleting them lets it leave. A node without a VM has nothing that could replace them.
 */
export class TalosNode extends pulumi.ComponentResource {
  readonly configured: talos.machine.ConfigurationApply;
  readonly vm: NodeVm | undefined;
  private readonly machine: pulumi.Output<string>;
  /** The id of its VM, or a constant. */
  private readonly machineId: pulumi.Output<string>;
  private readonly identity: NodeIdentity;
  private readonly settingsGuards: SettingsGuards;
  private readonly firewall: FirewallHooks;
  /** Of its data disks. */
  private readonly volumes: pulumi.Output<string>[];

  constructor(
    private readonly args: TalosNodeArgs,
    opts?: pulumi.ComponentResourceOptions,
  ) {
    super('prox-ops:node:TalosNode', args.node.name, {}, opts);
    const rendered = machineConfiguration(args, this);
    this.machine = withoutNewPlaceholders(args.config, args.node, rendered, args.secrets.talosconfig);
    const { ownedDisks = [] } = nodeInRun(args.node.name).found ?? {};
    this.volumes = args.node.dataDisks.map((disk) => {
      const { volume } = this.createDataDisk(disk);
      return ownedDisks.includes(keyOf(disk)) ? volume.apply(() => '') : volume;
    });
    this.identity = this.createIdentity();
    this.settingsGuards = this.createSettingsGuards();
    this.firewall = usesFirewall(args.node)
      ? firewallHooks(args.node, args.access, forThisRun(args.config).rollout.leaseNamespace)
      : { beforeVm: [], beforeConfiguration: [] };
    this.vm = args.node.metal ? undefined : this.createVm();
    this.machineId = this.vm?.id ?? pulumi.output('metal');
    const doomed = { vm: this.machineId, guarded: guardedNode(args.node), access: args.access };
    const deletionGuard = this.vm && new DeletionGuard(`${args.node.name}-vm`, doomed, { parent: this });
    for (const disk of args.node.dataDisks) this.createDataDiskSize(disk);
    this.configured = this.createConfiguration([this.vm ?? this.identity, ...(deletionGuard ? [deletionGuard] : [])]);
  }

  /**
   * Creates the lifecycle resources. Each depends on the one before, so they are deleted in reverse order, before the VM.
   * @param controlPlane must be bootstrapped before nodes can become Ready.
   * @param cni the network that prox-ops installs, if any. No node becomes Ready without it.
   */
  guard(controlPlane: pulumi.Resource, cni?: Prerequisite): JoinSteps {
    const { node, config, access } = this.args;
    const args = {
      name: node.name,
      node: this.target(),
      access,
      settings: stepSettings(config),
      release: {
        talos: node.release.talos,
        kubernetes: node.release.kubernetes,
        schematic: nextSchematic(this.args),
      },
      vm: this.machineId,
    };
    const taints = node.role === 'worker' ? taintsOf(node.taints) : [];
    // A VM that is kept does not get what the stack file has.
    const hardware =
      this.vm && !node.kept && recordedHardware(node, nodeVmArgs(config, node, args.release.schematic, this.volumes));
    const steps = { ready: controlPlane, joined: controlPlane };
    let inner = dependAfter(cni ? [cni] : [], [this.configured, controlPlane]);
    for (const step of stepsOf(node.role).reverse()) {
      const more = {
        ...(step === STEP.NodeReady && config.cluster.cni === 'none' && { ownCni: true }),
        ...(step === STEP.NodeReady && taints.length > 0 && { taints }),
        ...(step === STEP.NodeReady && hardware && { hardware }),
        ...(step === STEP.HealthGate && {
          deletesOnlyItself: true as const,
          configurationDigest: pulumi.unsecret(this.machine.apply(configurationDigest)),
        }),
      };
      steps.joined = new RESOURCE_OF[step]({ ...args, ...more }, { parent: this, dependsOn: inner });
      if (step === STEP.NodeReady) steps.ready = steps.joined;
      inner = [steps.joined];
    }
    this.registerOutputs({});
    return steps;
  }

  private createDataDisk({ slot, size, storage }: DataDiskPlan): DataDisk {
    const { node, config } = this.args;
    const { name, vmId, host } = targetOf(node);
    // The VM of such a node keeps the description that it has.
    const stays = node.inPlace !== undefined || node.kept !== undefined;
    const description = stays ? '' : nodeDescription(config, node, nextSchematic(this.args));
    const order = { cluster: config.cluster.name, node: name, vmId, host, storage, size, ...(slot > 1 && { slot }) };
    const { owner } = this.args.secrets;
    const hooks = { beforeCreate: oldDiskGuards(order, this.args.access) };
    return new DataDisk({ ...order, owner, description }, this.proxmoxAccess(), { parent: this, hooks });
  }

  private createDataDiskSize({ slot, size }: DataDiskPlan): void {
    const { name: node, vmId, host } = targetOf(this.args.node);
    const disk = { node, vmId, host, size, ...(slot > 1 && { slot }) };
    new DataDiskSize(disk, this.machineId, this.proxmoxAccess(), { parent: this });
  }

  private proxmoxAccess(): pulumi.Output<ProxmoxAccess> {
    return this.args.access.apply(({ proxmoxEndpoint: endpoint, proxmoxToken: token }) => ({ endpoint, token }));
  }

  /** What the lifecycle steps know about the node. */
  private target(): pulumi.Input<NodeTarget> {
    const target = targetOf(this.args.node);
    if (this.volumes.length === 0) return target;
    return pulumi
      .all(this.volumes)
      .apply((volumes) => (volumes.includes('') ? target : { ...target, keepsDataDisk: true as const }));
  }

  /** The refusal for a node that cannot be cloned. */
  private get noNewVm(): string | undefined {
    const { config, node } = this.args;
    const noDisk = noDiskFor(config, node.name, node);
    return noDisk && noNewVm(node.name, noDisk);
  }

  /** Undefined unless this is a direct `pulumi up`. The plan of a command judges the same. */
  private get direct(): Omit<NextMachine, 'configuration'> | undefined {
    const { config, node } = this.args;
    return Object.keys(runContext()).length === 0 ? describeNextMachine(config, node) : undefined;
  }

  private createIdentity(): NodeIdentity {
    const { direct } = this;
    const { node, access, config } = this.args;
    const macs = node.nics.map((nic) => nic.mac);
    const devices = node.metal
      ? {}
      : deviceSlots({ ...plannedOptions(vmHardware(config, node)), ...furtherOptions(node) });
    const args = {
      node: this.target(),
      ...(this.noNewVm && !node.kept && { noNewVm: this.noNewVm }),
      ...(direct && { nextMachine: this.machine.apply((configuration) => ({ ...direct, configuration })) }),
      macs,
      devices,
      ...(!node.metal && { needs: pulumi.all(this.volumes).apply((volumes) => vmNeedsOf(config, node, volumes)) }),
      access,
      settings: stepSettings(config),
    };
    return new NodeIdentity(`${node.name}-identity`, args, { parent: this });
  }

  private createSettingsGuards(): SettingsGuards {
    const { node, access } = this.args;
    const config = forThisRun(this.args.config);
    const inputs = { node: targetOf(node), settings: stepSettings(config) };
    return settingsGuards(
      { inputs, kind: `${node.role} ${node.variant}`, times: config.rollout },
      access,
      WHILE_OFF,
      this.direct,
    );
  }

  private createVm(): NodeVm {
    const { node, config, templates, guards, ownerGuards, secrets } = this.args;
    // In the state, the VM may still depend on the template of the other release slot. If this update also replaces that
    // one, the engine would write the VM before it, and refuse its own state.
    const others = templates.all();
    // An invalid machine configuration must stop the update before the old VM is deleted. A preview may not know it yet.
    const valid = pulumi.runtime.isDryRun() ? [] : [resolved(this.machine)];
    const schematic = nextSchematic(this.args);
    const refusal = this.noNewVm;
    // The template of a release that was set in the middle of a change does not exist yet, and a VM that stays needs none.
    const stays = node.kept ?? node.inPlace ?? node.upgraded;
    const template = refusal === undefined && !stays ? [templates.template(node.template)] : [];
    const options: pulumi.CustomResourceOptions = {
      parent: this,
      provider: this.args.proxmox,
      dependsOn: dependAfter(others, [this.identity, ...valid, ...template]),
      hooks: {
        beforeCreate: [
          ...(refusal === undefined ? [] : [diskGuard(node.name, refusal)]),
          ...(guards.vm.beforeCreate ?? []),
          ...this.firewall.beforeVm,
          guards.canClone,
        ],
        beforeUpdate: [...(guards.vm.beforeUpdate ?? []), ownerGuards.beforeVm, this.settingsGuards.beforeVm],
        afterUpdate: [this.settingsGuards.afterVm],
      },
    };
    const args = nodeVmArgs(config, node, schematic, this.volumes);
    const tags = tagsWithOwnership((args.tags ?? []) as string[], secrets.owner, node.vmId);
    return new NodeVm(node, { ...args, tags }, options);
  }

  private createConfiguration(dependsOn: pulumi.Resource[]): MachineConfiguration {
    const { node, secrets, ownerGuards } = this.args;
    // With an address that depends on the VM, the configuration is replaced together with the VM.
    const address = this.machineId.apply(() => (node.kept ?? node).address);
    const { nodeReadyTimeout } = forThisRun(this.args.config).rollout;
    const booted = ownMachineWait(targetOf(node), secrets.talosconfig, nodeReadyTimeout, node.metal?.installDisk);
    const own = ownMachineGuard(targetOf(node), secrets.talosconfig);
    const disk = node.awaitsDisk ? [systemDiskHook(nextVmOf(node), this.proxmoxAccess())] : [];
    const { options } = node.vm;
    const further = options ? [vmOptionsHook(targetOf(node), options, this.args.access, nodeReadyTimeout)] : [];
    const permanent = permanentSettingsGuard(this.args.config, node, this.machine, secrets.talosconfig);
    return new MachineConfiguration(
      node,
      { address, text: this.machine, secrets, timeout: nodeReadyTimeout },
      {
        parent: this,
        provider: this.args.talos,
        dependsOn,
        hooks: {
          beforeCreate: [
            ...this.firewall.beforeConfiguration,
            ...further,
            ...disk,
            booted,
            ownerGuards.beforeConfiguration,
            permanent,
          ],
          beforeUpdate: [ownerGuards.beforeConfiguration, own, permanent, this.settingsGuards.beforeConfiguration],
        },
      },
    );
  }
}
