import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { PreflightRequest } from '@prox-ops/operations/preflight/request';
import type { KubernetesState } from '@prox-ops/operations/preflight/snapshot';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import type { PreflightPlan } from '../preflightRequest';
import type { PlannedNode } from '../rollPlan';
import type { RolloutContext } from '../rolloutContext';

/** What each question of `rules.ts` gets. */
export interface RuleInput extends RolloutContext {
  stack: Stack;
  plan: PreflightPlan;
  /** The request with the changes that the rule concerns, and the same changes as the plan has them. */
  request: PreflightRequest;
  nodes: PlannedNode[];
  /** Each is undefined if its system does not answer. That has its own finding. */
  live: KubernetesState | undefined;
  site: ProxmoxSite | undefined;
  /** What the comparison of the machines has found. */
  compared: Finding[];
}
