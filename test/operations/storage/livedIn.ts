import assert from 'node:assert/strict';
import { healthBeforeDrain } from '../../../operations/src/checks/healthBeforeDrain';
import type { RuleResult } from '../../../operations/src/guards/combine';
import { type Clients, requestFor } from '../../../operations/src/guards/rule';
import { RULES } from '../../../operations/src/guards/rules';
import { valueOf } from '../../../operations/src/runtime/read';
import { findProblems } from '../../../operations/src/guards/findProblems';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { ownChecks } from '../../../operations/src/checks/own/ownChecks';
import { runChecks } from '../../../operations/src/checks/runner';
import { effectsOf } from '../../../operations/src/runtime/contract/nodeChange';
import type { Finding } from '../../../operations/src/runtime/findings/finding';
import { takeClusterSnapshot } from '../../../operations/src/preflight/snapshot';
import { expectStepError } from '../support/expectStepError';
import { change, cluster, CONTROL_PLANES, type ChangeFields } from '../support/preflight';
import { newRound } from '../../../operations/src/cluster/check';
import { ClusterView } from '../../../operations/src/cluster/view';

export const HOST = 'kubernetes.io/hostname';

/** Asks both the plan and the first step of a node about one cluster. */
export class LivedIn {
  readonly world = cluster();

  put(api: string, kind: string, name: string, object: Record<string, unknown> = {}): void {
    const metadata = { namespace: 'default', ...(object.metadata as object) };
    this.world.kubernetes.put(`${api}/namespaces/default/${kind}/${name}`, { ...object, metadata });
  }

  /** A volume that is bound to the claim default/NAME. */
  volume(name: string, spec: object, claim: object = {}): void {
    this.world.kubernetes.put(`/api/v1/persistentvolumes/pv-${name}`, {
      spec: { claimRef: { namespace: 'default', name }, ...spec },
      status: { phase: 'Bound' },
    });
    this.put('/api/v1', 'persistentvolumeclaims', name, { metadata: claim, spec: { volumeName: `pv-${name}` } });
  }

  async context() {
    const { world } = this;
    const { access, settings } = world.inputs('w1');
    return newRound({
      session: await world.run('plan').deps.connect!(access, world.clock),
      access,
      settings,
      clock: world.clock,
    });
  }

  async findings(nodes = ['w1'], how: ChangeFields = {}): Promise<Finding[]> {
    const { world } = this;
    const context = await this.context();
    const snapshot = await takeClusterSnapshot(
      new ClusterView(context.session, CONTROL_PLANES),
      context.settings,
      world.clock.now(),
    );
    const health = await world.clock.run(healthBeforeDrain(context));
    const own = await world.clock.run(runChecks(context, ownChecks(context.settings)));
    const request = { changes: nodes.map((node) => change(world, node, how)), prepare: [], settings: context.settings };
    const state = valueOf(snapshot.kubernetes);
    const { proxmox, kubernetes } = context.session;
    const clients: Clients = { proxmox: async () => proxmox, kubernetes: async () => state && [kubernetes, state] };
    const results: RuleResult[] = [];
    for (const rule of Object.values(RULES)) {
      const [asked, question] = [requestFor(rule, request), rule.beforeRun];
      if (asked && typeof question === 'object' && 'ask' in question)
        results.push({ rule, findings: await question.ask(asked, clients) });
    }
    const read = { ...snapshot, health, ownChecks: own };
    return findProblems(read, request, CONTROL_PLANES, undefined, { results }).findings;
  }

  /** All blockers, and the warnings about storage, one on each line. */
  async plan(nodes = ['w1'], how: ChangeFields = {}): Promise<string> {
    return (await this.findings(nodes, how))
      .filter(({ severity, topic }) => severity === 'blocker' || topic === 'storage')
      .map(
        ({ severity, node = '-', object, code, message, found = message, next }) =>
          `${severity} ${node} ${object}: ${code}: ${found} => ${next?.text.replaceAll('\n', ' ') ?? 'nothing to do'}`,
      )
      .join('\n');
  }

  /** Asserts that the plan has this blocker, and that the first step stops for it. Both must show the facts. */
  async refuses(code: string, how: ChangeFields = {}, facts = /./): Promise<void> {
    const findings = await this.findings(['w1'], how);
    const blocker = findings.find((one) => one.severity === 'blocker' && one.code === code);
    const { message = '', next } = blocker ?? assert.fail(`no ${code} in ${JSON.stringify(findings)}`);
    assert.match(`${message} ${next?.text ?? 'nothing to do'}`, facts);
    const error = await expectStepError(this.firstStep(how), facts);
    assert.ok(error.message.includes(message), error.message);
  }

  async lastStep(): Promise<void> {
    const { ctx, deps } = this.world.run('run-1');
    await this.world.clock.run(join('turn', this.world.inputs('w1'), ctx, deps));
  }

  firstStep(how: ChangeFields = {}, node = 'w1'): Promise<void> {
    const { ctx, deps } = this.world.run('run-1');
    const inputs = this.world.inputs(node, how.dataDisk && { keepsDataDisk: true });
    const action = how.action && effectsOf({ action: how.action }).vm === 'kept' ? 'reboot' : 'replace';
    return this.world.clock.run(leave('turn', inputs, { ...ctx, change: { action } }, deps));
  }
}

export const ownedBy = (kind: string, name: string) => ({ ownerReferences: [{ kind, name, controller: true }] });
export const claiming = (claimName: string) => ({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] });

export function writing(...paths: string[]) {
  return {
    volumes: paths.map((path, index) => ({ name: `v${index}`, hostPath: { path } })),
    containers: [{ name: 'app', volumeMounts: paths.map((mountPath, index) => ({ name: `v${index}`, mountPath })) }],
  };
}

export function admitting(...values: string[]) {
  const expression = values.length > 0 ? { key: HOST, operator: 'In', values } : { key: HOST, operator: 'Exists' };
  return { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } } };
}
