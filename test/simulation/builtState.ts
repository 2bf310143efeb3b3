import type { NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { Entry } from './engine/model';
import { describeNodes } from './engine/program';
import { frozen } from './frozen';
import { Process } from './process';
import { product } from './product';
import { changesSettings, type RollRequest } from './request';
import type { StackFile } from './stackFile';
import type { World } from './world/world';

const { installerImage } = product('build/config/plan');

/** That of the release which the node runs. */
export function installerOf(config: StackConfig, node: NodePlan, { machines }: World): string {
  const { schematic, talos } = machines.of(node.name)!.release;
  return installerImage(config, node.installer ?? schematic, talos, node);
}

const built = new Map<string, Entry[]>();

/** The state after a build. Of nodes that no run touches, it only has their addresses. */
export function entriesOf(
  world: World,
  file: StackFile,
  { nodes, oneControlPlane, method, metal, alwaysEvacuate, ownInstallers, newestTalos }: RollRequest,
): Entry[] {
  const key = `${metal?.join()} ${alwaysEvacuate} ${ownInstallers} ${newestTalos} ${nodes.join()} ${world.keepsDisks} ${oneControlPlane} ${method === 'host'} ${changesSettings(method)}`;
  const entries = built.get(key) ?? frozen(buildEntries(world, file, nodes));
  built.set(key, entries);
  return entries;
}

/** It sends no request, and is no process of this world. */
export function withoutRequests(world: World): Process {
  return new Process({ ...world, processes: new Map() }, 'laptop', 'up');
}

function buildEntries(world: World, file: StackFile, nodes: string[]): Entry[] {
  const vmIdOf = (urn: string): string =>
    String(world.plan.nodes.find(({ name }) => urn.endsWith(`::${name}-vm`))?.vmId);
  const process = withoutRequests(world);
  const goals = [...describeNodes({ world, process, env: {}, replace: [] }, file.read().config, {})].flatMap(
    ([name, own]) =>
      nodes.includes(name) ? own : own.filter(({ type }) => /NodeIdentity|ConfigurationApply/.test(type)),
  );
  return goals.map(({ urn, type, parent, inputs: given, ids = {}, provider }) => {
    const inputs = provider.check?.(given) ?? given;
    const all = { ...inputs, ...Object.fromEntries(Object.entries(ids).map(([key, vm]) => [key, vmIdOf(vm)])) };
    const id = type.endsWith('VmLegacy') ? String(inputs['vmId']) : urn;
    // NodeReady has no copy of the VM's inputs here. Only earlier releases wrote such states, with an engine that stored empty lists.
    const stored = { inputs: all, propertyDependencies: { name: [] } };
    return { urn, type, id, ...(parent !== undefined && { parent }), ...stored, outputs: all };
  });
}
