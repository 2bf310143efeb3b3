import type { Stack } from '@pulumi/pulumi/automation';
import { STEP_TYPES } from '../../run/phases';
import type { Deployment } from '../deployment';
import { StackState, VM_TYPE } from '../state';
import { changeState, type ChangeOptions } from '../stateChange';
import { SECRETS_TYPE } from '../stateEntries';
import { withBootstrap } from './bootstrap';
import { type Credentials, withCredentials, withCredentialsOf, withRenewed, withTokenSince } from './credentials';

/*
 * Edits of the state that no update can make. Only this folder calls `changeState`; docs/architecture.md lists the edits.
 * Each is safe to repeat, and throws CommandError when another run holds the stack's lock.
 */

/** Records resources that no longer exist. Their provider would fail to delete them. */
export function recordDeleted(stack: Stack, gone: readonly { urn: string }[], options: ChangeOptions): Promise<void> {
  return changeResources(stack, options, (state) => {
    for (const { urn } of gone) state.markDeleted(urn);
  });
}

/** Records that the leave steps of a node ran without the engine, so that the next update runs its join steps. */
export function recordLeft(stack: Stack, node: string, options: ChangeOptions): Promise<void> {
  return changeResources(stack, options, (state) => {
    for (const { type, urn } of state.ofNode(node)) if (STEP_TYPES.has(type)) state.markDeleted(urn);
  });
}

/** Makes a VM that was upgraded in place a clone of its new release's template. Otherwise an update would replace it. */
export function recordUpgrade(stack: Stack, node: string, templateVmId: number, options: ChangeOptions): Promise<void> {
  return changeResources(stack, options, (state) => {
    const vm = state.ofNode(node).find(({ type }) => type === VM_TYPE);
    if (vm) state.markCloneOf(vm.urn, templateVmId);
  });
}

/** Records that etcd was started without the engine. */
export function recordBootstrap(
  stack: Stack,
  first: { name: string; address: string },
  options: ChangeOptions,
): Promise<void> {
  return changeState(stack, options, (state) => withBootstrap(state, first));
}

/** Allows the engine to delete the Talos secrets. */
export function unprotectSecrets(stack: Stack, options: ChangeOptions): Promise<void> {
  return changeState(stack, options, (exported: Deployment) => {
    const { resources = [] } = exported.deployment;
    const unprotected = resources.map((resource) =>
      resource.type === SECRETS_TYPE ? { ...resource, protect: false } : resource,
    );
    return { ...exported, deployment: { ...exported.deployment, resources: unprotected } };
  });
}

/** Replaces the client certificates in every resource and output. */
export function renewCertificates(
  stack: Stack,
  old: Credentials,
  renewed: Credentials,
  options: ChangeOptions,
): Promise<void> {
  return changeState(stack, options, (state) => withRenewed(state, old, renewed));
}

/**
 * Replaces the client credentials in the two resources that issue them. The next update passes them on.
 * @param verify throws to prevent the write. @returns the state before, for `restoreCredentials`.
 */
export async function rotateCredentials(
  stack: Stack,
  credentials: Credentials,
  verify: (before: Deployment, after: Deployment) => void,
  options: ChangeOptions,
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
export function restoreCredentials(stack: Stack, before: Deployment, options: ChangeOptions): Promise<void> {
  return changeState(stack, options, (state) => withCredentialsOf(before, state));
}

/** Records that the Proxmox provider has just got a new token. */
export function recordNewToken(stack: Stack, options: ChangeOptions): Promise<void> {
  return changeState(stack, options, (state) => withTokenSince(state, new Date()));
}

function changeResources(stack: Stack, options: ChangeOptions, change: (state: StackState) => void): Promise<void> {
  return changeState(stack, options, (exported) => {
    const state = new StackState(exported);
    change(state);
    return state.withoutPending();
  });
}
