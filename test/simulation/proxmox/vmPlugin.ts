import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { giveOwnSystemDisk } from '@prox-ops/operations/vm/ownSystemDisk';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { nodeInRun, runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { findLeftoverDrive, type VmWithDrive, removeLeftoverDrive } from '@prox-ops/operations/vm/leftoverDrive';
import { spellOutAio } from '@prox-ops/operations/vm/spelledOutAio';
import * as guards from '@prox-ops/operations/vm/vmGuard';
import { changedKeys } from '../../../lab/plugins/protocol/plan.js';
import { InitError, type Call } from '../../../lab/plugins/protocol/provider.js';
import { UNKNOWN as UNKNOWN_VALUE, type PropertyMap } from '../../../lab/plugins/protocol/values.js';
import { Api, answerOf } from '../../../lab/plugins/proxmoxve/api.js';
import { VmResource } from '../../../lab/plugins/proxmoxve/vm/resource.js';
import { HalfMade, type Entry, type Provider, UNKNOWN } from '../engine/model';
import { keeping, touches } from '../engine/vmDiff';
import type { Process } from '../process';
import type { Hosts } from './hosts';

type Properties = Entry['inputs'];

/** The options of a VM's resource. */
export interface VmOptions {
  /** Absent for a template. */
  node?: string;
  ignoreChanges: string[];
  replaceOnChanges: string[];
  /** `--replace` names it. */
  isForced?: boolean;
}

const CALL: Call = { urn: 'the VM', name: 'vm', log: () => undefined, signal: new AbortController().signal };
const RUN = { ...CALL, preview: false, timeout: 0 };

class SimulatedApi extends Api {
  constructor(
    private readonly hosts: Hosts,
    private readonly process: Process,
  ) {
    super('', '');
  }

  protected override async exchange<T>(method: string, path: string, body: string): Promise<T> {
    const { status, reason, text } = await this.hosts.send(
      this.hosts.accessOf(this.process).token,
      method,
      `/${path}`,
      body,
    );
    return answerOf<T>(status, reason, text);
  }
}

function resourceOf(hosts: Hosts, process: Process): VmResource {
  return new VmResource(() => new SimulatedApi(hosts, process));
}

/** The lab's emulation of the Proxmox plugin, behind the hooks of components/lifecycle/vmGuards.ts. */
export function pluginProvider(hosts: Hosts, process: Process, options: VmOptions): Required<Provider> {
  const { ignoreChanges, replaceOnChanges, isForced = false } = options;
  const [resource, access] = [resourceOf(hosts, process), hosts.accessOf(process)];
  const compared = (outputs: Properties, news: Properties) => ({
    ...CALL,
    id: String(outputs['vmId']),
    olds: outputs as PropertyMap,
    news: withUnknowns(news),
    ignoreChanges,
  });
  const diff = remembered((outputs, news) => resource.diff(compared(outputs, news)));
  const check = remembered((news, olds) => {
    if (olds !== NONE && ignoreChanges.includes('*')) return olds;
    const given = olds === NONE ? news : keeping(ignoreChanges, olds, news);
    const { inputs, failures } = resource.check({ ...CALL, news: given as PropertyMap, olds: olds as PropertyMap });
    if (failures.length > 0) throw new Error(failures.map(({ property, reason }) => `${property}: ${reason}`).join());
    return inputs;
  });
  return {
    check: (news, olds = NONE) => check(news, olds),
    paths: (outputs, news) => [...diff(outputs, news).changes.keys()],
    diff: (_olds, news, outputs) => {
      const { changes } = diff(outputs, news);
      const replaces = [...changes.values()].some(({ replace }) => replace);
      if (isForced || replaces || touches([...changes.keys()], replaceOnChanges)) return 'replace';
      return changes.size > 0 ? 'update' : 'same';
    },
    create: async (inputs) => {
      await guards.assertIdIsFree(access, guardedVm(inputs));
      await guards.assertDisksAreFree(access, guardedVm(inputs));
      const next = withDrive(options.node, inputs, process.env);
      if (next) await removeLeftoverDrive(hosts.clientOf(process).writer, next, realClock);
      const { id, properties } = await resource.create({ ...RUN, inputs: inputs as PropertyMap }).catch(halfMade);
      return { id, outputs: properties };
    },
    update: async (news, outputs, olds) => {
      await guards.waitUntilChangeable(access, Number(olds['vmId']), () => undefined);
      // As `finishIfBegun` of components/lifecycle/vmGuards.ts.
      const { name, vmId, host, disks } = guardedVm(olds);
      const templateVmId = Number((olds['clone'] as { vmId?: number } | undefined)?.vmId);
      if (disks[0] && (olds['tags'] as string[] | undefined)?.includes(AWAITS_DISK))
        await giveOwnSystemDisk(hosts.clientOf(process).writer, { name, vmId, host, templateVmId, disk: disks[0] });
      await guards.assertComplete(access, guardedVm(olds));
      if (changedKeys(diff(outputs, news).changes).has('disks')) {
        await guards.assertNoOtherDisks(access, guardedVm(news));
        await spellOutAio(hosts.clientOf(process).writer, guardedVm(olds), guardedVm(news));
      }
      return resource.update({ ...RUN, ...compared(outputs, news) });
    },
    delete: (outputs) => resource.delete({ ...RUN, id: String(outputs['vmId']), properties: outputs as PropertyMap }),
  };
}

/** What the hook of a new VM asks in a preview. */
export async function previewCreation(
  hosts: Hosts,
  process: Process,
  env: Process['env'],
  inputs: Properties,
  node: string | undefined,
): Promise<void> {
  const next = withDrive(node, inputs, env);
  if (next && runContext(env).preview?.acceptUsedIds !== true)
    await findLeftoverDrive(hosts.clientOf(process).writer, next);
}

function withDrive(node: string | undefined, inputs: Properties, env: Process['env']): VmWithDrive | undefined {
  const { cloudInitStorage: storage, ...vm } = guardedVm(inputs);
  const { hadDrive } = nodeInRun(node ?? vm.name, env).found ?? {};
  return storage === undefined ? undefined : { ...vm, storage, hadDrive };
}

/** The entry of a VM after `pulumi refresh`. Undefined if the VM is gone. */
export async function refreshed(hosts: Hosts, process: Process, entry: Entry): Promise<Entry | undefined> {
  const known = { id: entry.id, properties: entry.outputs as PropertyMap, inputs: entry.inputs as PropertyMap };
  const found = await resourceOf(hosts, process).read({ ...CALL, ...known });
  return found && { ...entry, inputs: found.inputs, propertyDependencies: {}, outputs: found.properties };
}

/** What `pulumi import` records of the VM that these inputs describe. */
export async function importedVm(
  hosts: Hosts,
  process: Process,
  { nodeName, vmId }: Properties,
): Promise<Pick<Entry, 'inputs' | 'outputs'>> {
  const id = `${String(nodeName)}/${String(vmId)}`;
  const found = await resourceOf(hosts, process).read({ ...CALL, id, properties: {}, inputs: {} });
  return { inputs: found!.inputs, outputs: found!.properties };
}

/** The outputs in the preview of a VM's creation. */
export async function previewedVm(hosts: Hosts, process: Process, inputs: Properties): Promise<Properties> {
  const { properties } = await resourceOf(hosts, process).create({
    ...RUN,
    preview: true,
    inputs: inputs as PropertyMap,
  });
  const text = JSON.stringify(properties, (_key, value: unknown) => (value === UNKNOWN_VALUE ? UNKNOWN : value));
  return JSON.parse(text) as Properties;
}

const NONE: Properties = {};

/** The model of the engine asks the same question several times in a row. */
function remembered<T>(answer: (one: Properties, other: Properties) => T): typeof answer {
  let last: [Properties, Properties, T] | undefined;
  return (one, other) => {
    if (last?.[0] !== one || last[1] !== other) last = [one, other, answer(one, other)];
    return last[2];
  };
}

function withUnknowns(inputs: Properties): PropertyMap {
  return (inputs['description'] === UNKNOWN ? { ...inputs, description: UNKNOWN_VALUE } : inputs) as PropertyMap;
}

function halfMade(error: unknown): never {
  throw error instanceof InitError ? new HalfMade(error.id, error.message) : error;
}

interface VmInputs {
  vmId: number;
  name: string;
  nodeName: string;
  template?: boolean;
  smbios?: { uuid: string };
  initialization?: { datastoreId: string };
  disks: { interface: string; size: number; datastoreId: string; pathInDatastore?: string }[];
}

/** With the parts that these guards read. */
function guardedVm(inputs: Properties): guards.GuardedVm {
  const { vmId, name, nodeName: host, template = false, smbios, initialization, disks } = inputs as unknown as VmInputs;
  return {
    ...{ vmId, name, host, template, cores: 1, bridges: [], pci: [], usb: [], directories: [] },
    disks: disks.map(({ datastoreId: storage, pathInDatastore: path, ...disk }) => ({
      ...disk,
      storage,
      ...(path && { path }),
    })),
    ...(smbios && { uuid: smbios.uuid }),
    ...(initialization && { cloudInitStorage: initialization.datastoreId }),
  };
}
