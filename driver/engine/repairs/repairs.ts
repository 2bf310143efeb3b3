import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { Stack } from '@pulumi/pulumi/automation';
import { STEP_TYPES } from '../../run/phases';
import { isMapping } from '@prox-ops/operations/runtime/values';
import { mapping } from '../../../config/reading/values';
import { nodeOfResource } from '../../run/urn';
import { type Deployment, editedOutputs, type StateEntry } from '../state/deployment';
import { type TargetedUpdate, withLoosened } from '../pulumi/targets';
import { NODE_READY_TYPE, StackState, VM_TYPE } from '../state/state';
import { changeState, changeWholeState, setInState, type StateEditOptions } from '../state/stateChange';
import { SECRETS_TYPE } from '../state/stateEntries';
import { isProviderEntry, isUsersEntry } from '../state/usersEntries';
import { withBootstrap } from './bootstrap';
import {
  type Credentials,
  withCas,
  withCredentials,
  withCredentialsOf,
  withRenewed,
  withTokenSince,
} from './credentials';
import { withApplied } from '../vms/appliedVm';
import { credentialsIn, withOutputs, withoutBootstrap } from './unfinishedBuild';
import { Blocked } from '../../run/exit';

/*
 * Edits of the state that no update can make. Only this folder calls the writers of stateChange.ts; docs/architecture.md lists the edits.
 * Each is safe to repeat, and throws CommandError when another run holds the stack's lock.
 */

/** Records resources that no longer exist. Their provider would fail to delete them. */
export function recordDeleted(
  stack: Stack,
  gone: readonly { urn: string }[],
  options: StateEditOptions,
): Promise<void> {
  return changeResources(stack, options, (state) => {
    for (const { urn } of gone) state.markDeleted(urn);
  });
}

/** Records that the leave steps of a node ran without the engine, so that the next update runs its join steps. */
export function recordLeft(stack: Stack, node: string, options: StateEditOptions): Promise<void> {
  return changeResources(stack, options, (state) => {
    for (const { type, urn } of state.ofNode(node)) if (STEP_TYPES.has(type)) state.markDeleted(urn);
  });
}

/**
 * Records that the driver has returned a node to service on its old VM, so that the next update runs its leave steps again.
 * @param unchanged asks the state that is edited: another run may have deleted the VM meanwhile.
 */
export function recordReturned(
  stack: Stack,
  unchanged: (state: StackState) => NodeTarget | undefined,
  options: StateEditOptions,
): Promise<void> {
  return changeResources(stack, options, (state) => {
    const node = unchanged(state);
    if (node) state.markReturned(node);
  });
}

/** Makes a VM that was upgraded in place a clone of its new release's template. Otherwise an update would replace it. */
export function recordUpgrade(
  stack: Stack,
  node: string,
  templateVmId: number,
  options: StateEditOptions,
): Promise<void> {
  return changeResources(stack, options, (state) => {
    const vm = state.ofNode(node).find(({ type }) => type === VM_TYPE);
    if (vm) state.markCloneOf(vm.urn, templateVmId);
  });
}

/** Records properties that VMs have got without the engine, by node. An update would stop a VM to set them again. */
export function recordVms(
  stack: Stack,
  vms: ReadonlyMap<string, Record<string, unknown>>,
  options: StateEditOptions,
): Promise<void> {
  return changeEntries(stack, options, (resources) =>
    resources.map((entry) => {
      const live = entry.type === VM_TYPE ? vms.get(nodeOfResource(entry.urn, entry.parent) ?? '') : undefined;
      if (!live) return entry;
      const outputs = editedOutputs(overlaid(entry.outputs, live) as Record<string, unknown>);
      return { ...withApplied(entry, { ...entry.inputs, ...live }), outputs };
    }),
  );
}

/** Outputs also have what Proxmox has chosen, such as the path of a disk. */
function overlaid(old: unknown, live: unknown): unknown {
  if (Array.isArray(live)) return live.map((one, index) => overlaid(Array.isArray(old) ? old[index] : undefined, one));
  if (!isMapping(live)) return live;
  const keys = Object.keys(live).filter((key) => key !== '__defaults');
  return { ...mapping(old), ...Object.fromEntries(keys.map((key) => [key, overlaid(mapping(old)[key], live[key])])) };
}

/** Records new inputs of a provider that reads none of them, so that no update has to. */
export function recordProviderInputs(
  stack: Stack,
  urn: string,
  edited: Record<string, unknown>,
  options: StateEditOptions,
): Promise<void> {
  const withEdits = (entry: StateEntry): StateEntry =>
    entry.urn === urn
      ? { ...entry, inputs: { ...entry.inputs, ...edited }, outputs: { ...entry.outputs, ...edited } }
      : entry;
  return setInState(stack, options, (entries) => Promise.resolve(entries.map(withEdits)));
}

/** Lets the state forget the dependencies for which the engine would refuse a targeted update. */
export function loosenDependencies(
  stack: Stack,
  loosened: TargetedUpdate['loosened'],
  options: StateEditOptions,
): Promise<void> {
  return changeDependencies(stack, options, (resources) => withLoosened(resources, loosened));
}

/** Edits what the resources refer to. `change` gets those of the user, too. */
export function changeDependencies(
  stack: Stack,
  options: StateEditOptions,
  change: (all: StateEntry[]) => StateEntry[],
): Promise<void> {
  return changeWholeState(stack, options, ofEntries(change));
}

/** Records that etcd was started without the engine. */
export function recordBootstrap(
  stack: Stack,
  first: { name: string; address: string },
  options: StateEditOptions,
): Promise<void> {
  return changeState(stack, options, (state) => withBootstrap(state, first));
}

/** Lets the next update bootstrap etcd again, and install the add-ons in it. Only before a node has joined. */
export function forgetBootstrap(stack: Stack, options: StateEditOptions): Promise<void> {
  return changeEntries(stack, options, (resources) => {
    if (resources.some(({ type }) => type === NODE_READY_TYPE))
      throw new Blocked('Another run has built the cluster since this one made its plan.');
    return withoutBootstrap(resources);
  });
}

/** Gives the stack the outputs that a killed first build has not written, although nodes have joined. */
export function recordCredentials(stack: Stack, state: StackState, options: StateEditOptions): Promise<void> {
  return changeEntries(stack, options, (resources) => withOutputs(resources, credentialsIn(state)));
}

/** Records rotated CAs, and client credentials from them, in the cluster's resources and the outputs. @param parts in base64. */
export function replaceCas(
  stack: Stack,
  parts: [old: string, next: string][],
  [old, renewed]: [Credentials, Credentials],
  options: StateEditOptions,
): Promise<void> {
  return changeCredentials(stack, options, (state) => withCas(withRenewed(state, old, renewed), parts));
}

/** Allows the engine to delete the Talos secrets. */
export function unprotectSecrets(stack: Stack, options: StateEditOptions): Promise<void> {
  return changeEntries(stack, options, (resources) =>
    resources.map((resource) => (resource.type === SECRETS_TYPE ? { ...resource, protect: false } : resource)),
  );
}

/** Replaces the client certificates in the cluster's resources and the outputs. */
export function renewCertificates(
  stack: Stack,
  old: Credentials,
  renewed: Credentials,
  options: StateEditOptions,
): Promise<void> {
  return changeCredentials(stack, options, (state) => withRenewed(state, old, renewed));
}

/**
 * Replaces the client credentials in the two resources that issue them. The next update passes them on.
 * @param verify throws to prevent the write. @returns the state before, for `restoreCredentials`.
 */
export async function rotateCredentials(
  stack: Stack,
  credentials: Credentials,
  verify: (before: Deployment, after: Deployment) => void,
  options: StateEditOptions,
): Promise<Deployment | undefined> {
  let before: Deployment | undefined;
  await changeState(stack, options, (state) => {
    const after = withCredentials(state, credentials);
    verify(state, after);
    before = state;
    return after;
  });
  return before;
}

/** Reverts `rotateCredentials`. */
export function restoreCredentials(stack: Stack, before: Deployment, options: StateEditOptions): Promise<void> {
  return changeState(stack, options, (state) => withCredentialsOf(before, state));
}

/** Records that the Proxmox provider has just got a new token. */
export function recordNewToken(stack: Stack, options: StateEditOptions): Promise<void> {
  return changeState(stack, options, (state) => withTokenSince(state, new Date()));
}

export function changeEntries(
  stack: Stack,
  options: StateEditOptions,
  change: (all: StateEntry[]) => StateEntry[],
): Promise<void> {
  return changeState(stack, options, ofEntries(change));
}

function ofEntries(change: (all: StateEntry[]) => StateEntry[]): (state: Deployment) => Deployment {
  return (state) => ({
    ...state,
    deployment: { ...state.deployment, resources: change(state.deployment.resources ?? []) },
  });
}

/**
 * The user's providers get the new credentials, too: one that sees another CA would replace all its resources. Any other resource
 * of the user really has the old ones, until an update changes that. @param change keeps the entries in their places.
 */
function changeCredentials(
  stack: Stack,
  options: StateEditOptions,
  change: (state: Deployment) => Deployment,
): Promise<void> {
  return changeWholeState(stack, options, (state: Deployment) => {
    const { resources = [] } = state.deployment;
    const unlessUsers = (entry: StateEntry, index: number): StateEntry =>
      isUsersEntry(entry) && !isProviderEntry(entry) ? (resources[index] ?? entry) : entry;
    return ofEntries((changed) => changed.map(unlessUsers))(change(state));
  });
}

function changeResources(stack: Stack, options: StateEditOptions, change: (state: StackState) => void): Promise<void> {
  return changeState(stack, options, (exported) => {
    const state = new StackState(exported);
    change(state);
    return state.withoutPending();
  });
}
