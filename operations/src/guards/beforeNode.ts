import { once } from 'es-toolkit/function/once';
import { clusterFactsOf } from '../preflight/clusterFacts.js';
import type { PreflightRequest } from '../preflight/request.js';
import { valueOf } from '../runtime/read.js';
import { decideLosses } from '../runtime/findings/loss.js';
import { refuseBlockers } from '../runtime/findings/refusal.js';
import type { Step } from '../step/step.js';
import { requestOfStep, snapshotOfStep } from './ownRequest.js';
import { type Clients, isDirect, isServing, type LeavingNode, requestFor, type Rules, type RunFacts } from './rule.js';
import { RULES } from './rules.js';

/** Asks the rules about a node that is about to be drained. @throws Refusal of the first one that blocks. */
export async function askBeforeNode(step: Step, node: LeavingNode, rules: Rules = RULES): Promise<void> {
  const request = requestOfStep(step);
  const due = Object.values(rules).flatMap((rule) => {
    const own = requestFor(rule, request);
    return own ? { rule, own } : [];
  });
  const checks = due.flatMap(({ rule: { beforeNode } }) => (typeof beforeNode === 'function' ? beforeNode : []));
  for (const check of new Set(checks)) await check(step, node);

  const facts = once(() => readFacts(step, node, request));
  const clients: Clients = {
    proxmox: () => Promise.resolve(step.session.proxmox),
    kubernetes: async () => {
      const state = valueOf((await facts()).cluster?.snapshot.kubernetes);
      return state && [step.session.kubernetes, state];
    },
  };
  for (const { rule, own } of due) {
    if (rule.beforeNode !== 'again' && rule.beforeNode !== 'in a direct update') continue;
    if (rule.beforeNode === 'in a direct update' && !isDirect(step)) continue;
    if (rule.passedBy?.some((rescue) => rescue === request.command) || !(await isServing(step, node))) continue;
    const question = rule.beforeRun;
    const findings = 'ask' in question ? await question.ask(own, clients) : question.predict(own, await facts());
    refuseBlockers(decideLosses(findings, step.settings));
  }
}

/** What a plan for only this node would know. */
async function readFacts(step: Step, { view }: LeavingNode, request: PreflightRequest): Promise<RunFacts> {
  const snapshot = await snapshotOfStep(step, view);
  const known = { controlPlanes: step.inputs.access.controlPlanes, causes: [] };
  const cluster = clusterFactsOf(snapshot, request, known, (holder) => step.deps.processes.gone(holder));
  return { site: valueOf(snapshot.proxmox), cluster, unfinished: [] };
}
