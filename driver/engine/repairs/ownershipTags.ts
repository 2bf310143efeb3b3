import { partition } from 'es-toolkit/array/partition';
import { machines, type ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { isOwnershipTag, ownerByTag, withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { guestPath, readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { ATTACHED, diskOfHolder, fileIn, volumeOwnerId } from '@prox-ops/operations/dataDisk/holder';
import { checkDeletion, type VmWithConfig, type Witnesses } from '@prox-ops/operations/deletion/check';
import { onError } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted, withNext } from '@prox-ops/operations/runtime/words';
import { OWN_DESCRIPTION } from '@prox-ops/operations/vmOptions/vmOptions';
import type { Stack } from '@pulumi/pulumi/automation';
import { Blocked } from '../../run/exit';
import { editedOutputs, plain, type StateEntry } from '../state/deployment';
import { doomedVm, ownVms, witnessesOf } from '../vms/doomed';
import { hasOwnershipTag, ownerIn } from '../state/owner';
import { type StackState, type StateResource, VM_TYPE } from '../state/state';
import { type StateEditOptions, setInState } from '../state/stateChange';
import type { StackView } from '../view';

/**
 * Gives our ownership tag to the VMs, templates and holders that lack it, as far as a machine proves that they are
 * ours. That restarts nothing. What is left gets its ownership tag in a later run.
 * @throws Blocked if Proxmox refuses the tag, because it would also refuse the next VM of a node.
 */
export async function addOwnershipTags(
  view: StackView<Stack>,
  options: StateEditOptions & { noteChange?: () => void },
): Promise<void> {
  const { stack } = view;
  const state = await view.state();
  const [owner, vms] = [ownerIn(state), ownVms(state)];
  // A write would drop the operations of a killed engine.
  if (owner === undefined || vms.length === 0 || state.pendingOperations().length > 0) return;
  const witnesses = await witnessesOf(stack, state);
  const rows = await machines(witnesses.api).catch(onError([ProxmoxError], () => []));
  const tagger = new Tagger(state, witnesses, rows, owner);
  await tagger.tagAll((await view.config()).cluster.name);
  if (tagger.count > 0) {
    options.noteChange?.();
    options.report(`marked ${counted(tagger.count, 'VM')} in Proxmox as belonging to this cluster`);
  }
  for (const refusal of tagger.refusals) options.report(refusal);
  const recorded = vms.filter((vm) => !hasOwnershipTag(vm) && tagger.tagged.has(idOf(vm))).map(({ urn }) => urn);
  if (recorded.length === 0) return;
  // Otherwise the provider would remove the ownership tag with the next edit of the tags.
  await setInState(stack, options, (entries) =>
    Promise.resolve(
      entries.map((one) => (one.type === VM_TYPE && recorded.includes(one.urn) ? tagged(one, owner) : one)),
    ),
  );
}

/**
 * Call before the Talos secrets are deleted. The VMs that keep data disks outlive them, and with an ownership tag of
 * other secrets no later build could use those disks.
 * @throws ProxmoxError.
 */
export async function removeOwnershipTags(view: StackView<Stack>): Promise<void> {
  const { api, owner } = await witnessesOf(view.stack, await view.state());
  for (const row of await machines(api)) {
    if (ownerByTag(tagsIn(row.tags), owner, row.vmid) !== 'ours') continue;
    const config = await readConfig(api, row);
    const tags = tagsIn(config.tags).filter((tag) => !isOwnershipTag(tag));
    if (ownerByTag(tagsIn(config.tags), owner, row.vmid) === 'ours') await setTags(api, { row, config }, tags);
  }
}

/** With the digest, Proxmox refuses the request if the VM is no longer the one that was read. */
async function setTags(api: Witnesses['api'], { row, config }: VmWithConfig, tags: string[]): Promise<void> {
  const change = new URLSearchParams({ tags: tags.join(';'), digest: String(config['digest']) });
  await api.call('PUT', `${guestPath(row)}/config?${change.toString()}`);
}

function idOf({ inputs }: Pick<StateEntry, 'inputs'>): number {
  return Number(inputs?.['vmId']);
}

function tagged(entry: StateEntry, owner: string): StateEntry {
  const edit = (side: StateEntry['inputs'] = {}): Record<string, unknown> => ({
    ...side,
    tags: withOwnershipTag((side['tags'] ?? []) as string[], owner, idOf(entry)).sort(),
  });
  return { ...entry, inputs: edit(entry.inputs), outputs: editedOutputs(edit(entry.outputs)) };
}

class Tagger {
  /** The ids of the VMs that have our ownership tag in Proxmox. */
  readonly tagged: Set<number>;
  /** How many of them have got it now. */
  count = 0;
  /** Sentences about the VMs that Proxmox did not tag. */
  readonly refusals: string[] = [];

  constructor(
    private readonly state: StackState,
    private readonly witnesses: Witnesses,
    private readonly rows: ProxmoxRow[],
    private readonly owner: string,
  ) {
    const own = rows.filter(({ tags, vmid }) => ownerByTag(tagsIn(tags), owner, vmid) === 'ours');
    this.tagged = new Set(own.map(({ vmid }) => vmid));
  }

  async tagAll(cluster: string): Promise<void> {
    const vms = ownVms(this.state);
    const [templates, nodes] = partition(vms, (vm) => doomedVm(this.state, vm).kind === 'template');
    await fewAtOnce(nodes, (vm) => this.tagIf(vm, 'proven'));
    const proven = nodes.filter((vm) => this.tagged.has(idOf(vm)));
    await fewAtOnce(proven, (vm) => this.describe(vm));
    // A template that has lost its ownership tag may be that of another stack, which has the same name.
    for (const vm of proven.length > 0 ? templates.filter((one) => !hasOwnershipTag(one)) : [])
      await this.tagIf(vm, 'unproven');
    for (const holder of this.rows.filter(({ vmid }) => this.isUntagged(vmid))) {
      const { node } = diskOfHolder(tagsIn(holder.tags), cluster) ?? {};
      const user = proven.find((vm) => node !== undefined && doomedVm(this.state, vm).node?.name === node);
      if (user) await this.tagHolder(holder, idOf(user)).catch(onError([ProxmoxError], () => undefined));
    }
  }

  /** A VM on a host that is offline cannot be changed. */
  private isUntagged(vmId: number): boolean {
    const row = this.rows.find(({ vmid }) => vmid === vmId);
    const isUntagged = ownerByTag(tagsIn(row?.tags), this.owner, vmId) === 'none' && !this.tagged.has(vmId);
    return isUntagged && row !== undefined && row.status !== 'unknown';
  }

  private async tagIf(entry: StateResource, proof: 'proven' | 'unproven'): Promise<void> {
    if (!this.isUntagged(idOf(entry))) return;
    const vm = doomedVm(this.state, entry);
    const { whose, live } = await checkDeletion(vm, this.witnesses, 'owner');
    const { description = '' } = plain(entry.inputs) as { description?: string };
    const isAlike = vm.kind === 'node' || (live?.config.description ?? '').trim() === description.trim();
    if (live && whose.is === proof && isAlike) await this.tag(live);
  }

  /** A VM that another tool has made gets our line above its notes. An update then gives it our tags, so this is done once. */
  private async describe(entry: StateResource): Promise<void> {
    const row = this.rows.find(({ vmid }) => vmid === idOf(entry));
    const [line] = OWN_DESCRIPTION.exec(String(plain(entry.inputs['description']))) ?? [];
    if (!row || row.status === 'unknown' || tagsIn(row.tags).includes('prox-ops') || line === undefined) return;
    const { api } = this.witnesses;
    try {
      const { description: notes = '', digest } = await readConfig(api, row);
      if (OWN_DESCRIPTION.test(notes)) return;
      const change = new URLSearchParams({ description: `${line}\n\n${notes}`.trim(), digest: String(digest) });
      await api.call('PUT', `${guestPath(row)}/config?${change.toString()}`);
    } catch (error) {
      if (!(error instanceof ProxmoxError)) throw error;
      this.refusals.push(`the notes of VM ${row.vmid} name its release only after its next upgrade (${error.message})`);
    }
  }

  /** The proof of a holder is that its disk is attached to a node of ours. */
  private async tagHolder(row: ProxmoxRow, user: number): Promise<void> {
    const { api } = this.witnesses;
    const attached = await readConfig(api, this.rows.find(({ vmid }) => vmid === user) ?? row);
    if (Object.keys(attached).some((key) => ATTACHED.test(key) && volumeOwnerId(fileIn(attached[key])) === row.vmid))
      await this.tag({ row, config: await readConfig(api, row) });
  }

  private async tag({ row, config }: VmWithConfig): Promise<void> {
    if (ownerByTag(tagsIn(config.tags), this.owner, row.vmid) !== 'none') return;
    try {
      await setTags(this.witnesses.api, { row, config }, withOwnershipTag(tagsIn(config.tags), this.owner, row.vmid));
      this.tagged.add(row.vmid);
      this.count += 1;
    } catch (error) {
      if (!(error instanceof ProxmoxError)) throw error;
      if (error.status === 403)
        throw new Blocked(
          withNext(
            `Proxmox refuses the ownership tag of VM ${row.vmid} as ours, and would refuse a new VM with that tag, too (${error.message}).`,
            `give the API token the privileges that this command names: ${proxOps('config check --online')}`,
          ),
        );
      this.refusals.push(`VM ${row.vmid} gets its ownership tag in a later run (${error.message})`);
    }
  }
}
