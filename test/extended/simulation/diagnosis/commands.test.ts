import assert from 'node:assert/strict';
import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import type { CauseKind } from '@prox-ops/operations/runtime/findings/causeKinds';
import { withCertificates } from '../../../simulation/credentials';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { product, viewOf } from '../../../simulation/product';
import type { Options } from '../../../simulation/site';
import { type Trouble, TROUBLES } from './troubles';
import { planWith, rollWith } from '../../../simulation/flags';

const { checkSituation } = product('build/driver/cli/situation/check');
const { readHealth, healthReportText } = product('build/driver/cli/commands/health');
const { verificationOf } = product('build/driver/cli/commands/verify');
const { refuseCauses } = product('build/driver/rollout/guards/causes');
const { refuseStaleState } = product('build/driver/engine/repairs/staleState');
const { rebootNode } = product('build/driver/rollout/commands/reboot');
const { rollBackOnRequest } = product('build/driver/rollout/commands/requestedRollback');
const { abortRollout } = product('build/driver/rollout/methods/nodesInProgress');
const { runningNode } = product('build/driver/rollout/node/runningNode');
const { planUp } = product('build/driver/rollout/commands/withoutDrain');
const { hostPlanText, readHostPlan } = product('build/driver/features/power/host');
const { checksText } = product('build/driver/show/checks');
const { planText } = product('build/driver/show/planView');
const { eventText } = product('build/driver/show/text');

/** A worker on another host than the troubles. */
const OTHER = 'w3';
const STORAGES = { system: 'ceph', data: 'local-lvm' };

interface Outcome {
  printed: string;
  isBlocked: boolean;
  /** Of the simulation, until it names a cause or ends. It may then wait for an API that is only late. */
  seconds: number;
}

/** All that a command does before its first change. @returns what it prints at its end, and whether it is blocked. */
type Act = (run: Options, site: ProxmoxHistory) => Promise<[string?, boolean?] | void>;

const decline = (): Promise<boolean> => Promise.resolve(false);

const reboot =
  (node: string): Act =>
  async (run) => {
    await refuseCauses(run, 'reboot', [node]);
    await rebootNode(run, await runningNode(run.stack, node), { mode: 'default' }, decline);
  };

const DRAINING = ['roll', 'reboot', 'rollback', 'host drain'];
/** Nothing shows then that a new VM would lose nothing, so a rollback is made in place. That needs no Proxmox. */
const WITHOUT_PROXMOX = ['roll', 'host drain'];

/** The commands that refuse to change the node OTHER while the Kubernetes API is up. Default: those that drain it. */
const REFUSING: Partial<Record<CauseKind, string[]>> = {
  'proxmox silent': WITHOUT_PROXMOX,
  'token refused': WITHOUT_PROXMOX,
  'certificate authority': WITHOUT_PROXMOX,
  'certificate name': WITHOUT_PROXMOX,
  'certificate time': WITHOUT_PROXMOX,
  // It gives the node a new VM. The rollback lacks its template, so it is made in place.
  'no quorum': ['roll'],
  // The one host that is left is not that of OTHER.
  'no third vote': DRAINING,
  'host statistics': [],
  'host silent': [],
  'storage full': [],
  'vm in backup': [],
  'volume unavailable': [],
  'etcd nearly full': [],
  'satellite leftover': [],
  // A rollback may bring the controller back.
  'linstor silent': ['roll', 'reboot', 'host drain'],
  'other authorities': [...DRAINING, 'up', 'abort'],
  'state outdated': ['up', 'roll', 'reboot', 'rollback', 'abort'],
};

const COMMANDS: Record<string, Act> = {
  health: async ({ stack }) => [healthReportText(await readHealth(stack))],
  verify: async ({ stack }) => [checksText(await verificationOf(withCertificates(stack), undefined))],
  plan: async ({ stack }) => {
    const { plan, report } = await planWith(stack);
    return [planText(plan, report)];
  },
  up: async (run, { site }) => {
    await refuseStaleState(viewOf(run.stack));
    await planUp(run, site.file.read().config);
  },
  roll: async (run) => {
    const exitCode = await rollWith(run, { replace: [OTHER], confirm: decline });
    return ['', exitCode === 2];
  },
  reboot: reboot(OTHER),
  rollback: async (run) => {
    await refuseCauses(run, 'rollback', [OTHER]);
    await rollBackOnRequest(run, OTHER, decline);
  },
  abort: async (run, site) => {
    await refuseCauses(run, 'abort', []);
    // It would end the trouble for the commands that follow.
    if (!site.isUnfinished()) await abortRollout(run);
  },
  'host drain': async ({ stack }) => {
    const plan = await readHostPlan(stack, 'loki');
    return [hostPlanText('loki', plan), plan.findings.some(({ severity }) => severity === 'blocker')];
  },
};

async function outcomeOf(site: ProxmoxHistory, command: string, act: Act): Promise<Outcome> {
  const { events, world } = site.site;
  const [first, notes] = [events.length, [] as string[]];
  const { said, isBlocked, seconds } = await site.read(command, async (run) => {
    const began = world.clock.now();
    let named: number | undefined;
    site.site.onEvent = ({ type }) => void (named ??= type === 'preflight' ? world.clock.now() : undefined);
    const [said = '', isBlocked = false] =
      (await checkSituation(run.stack, command, {}, (note) => notes.push(note))
        .then(() => act(run, site))
        .catch((error: Error) => [error.message, true] as const)) ?? [];
    return { said, isBlocked, seconds: ((named ?? world.clock.now()) - began) / 1000 };
  });
  const printed = [...notes, ...events.slice(first).map((event) => eventText(event)), said].join('\n');
  return { printed, isBlocked, seconds };
}

async function powered(site: ProxmoxHistory, command: 'start' | 'shutdown'): Promise<string> {
  const first = site.site.events.length;
  const { output } = await site.run([command]);
  return [...site.site.events.slice(first).map((event) => eventText(event)), output].join('\n');
}

async function arranged(trouble: Trouble, api: string): Promise<ProxmoxHistory> {
  const site = await ProxmoxHistory.start(STORAGES);
  // The release to which a rollback goes.
  site.text = edited(site.text, [{ key: 'releases.b', value: { talos: 'v1.12.3', kubernetes: 'v1.34.1' } }]);
  await trouble.make(site, trouble.node ? [trouble.node] : []);
  if (api === 'down') site.site.world.machines.controlPlanes.serving = () => [];
  return site;
}

const ROWS = Object.entries(TROUBLES).flatMap(([kind, trouble]) =>
  (['up', 'down'] as const).flatMap((api) => ((trouble.only ?? api) === api ? [{ kind, trouble, api }] : [])),
);

describe('I18: every command names the same cause and the same first step', () => {
  for (const { kind, trouble, api } of ROWS)
    it(`${kind}, with the Kubernetes API ${api}`, async () => {
      const site = await arranged(trouble, api);
      const { status, situation, printed } = await site.readStatus();
      const causes: Diagnosed[] = status?.causes ?? situation?.causes ?? [];
      const cause = causes.find((one) => one.cause.kind === kind && one.node === trouble.node);
      assert.ok(cause, printed);
      const { next: way, message } = trouble.node === undefined ? cause : firstCause(causes, trouble.node)!;
      const wrong: string[] = [];
      const expectStep = (command: string, text: string): void => {
        if (way.text.split('\n').some((line) => !text.includes(line)))
          wrong.push(`${command} lacks the step:\n${text}`);
      };
      assert.ok(printed.includes(message), printed);
      expectStep('status', printed);

      for (const [command, act] of Object.entries(COMMANDS)) {
        // It leaves a pending release to `roll`, before it looks at the cluster.
        if (command === 'up' && trouble.isInRollout) continue;
        const outcome = await outcomeOf(site, command, act);
        expectStep(command, outcome.printed);
        const isBlocked = (REFUSING[kind as CauseKind] ?? DRAINING).includes(command);
        if (
          api === 'up' &&
          !trouble.isInRollout &&
          !/^(health|verify|plan)$/.test(command) &&
          outcome.isBlocked !== isBlocked
        )
          wrong.push(`${command} is ${isBlocked ? 'not ' : ''}blocked:\n${outcome.printed}`);
        if (/^(health|reboot|rollback|abort)$/.test(command) && api === 'down' && outcome.seconds > 30)
          wrong.push(`${command} has waited for ${outcome.seconds} s`);
      }
      if (trouble.node) expectStep('its own reboot', (await outcomeOf(site, 'reboot', reboot(trouble.node))).printed);
      assert.deepEqual(site.violations(), []);
      // What `start` cures needs no word of `start` or `shutdown`.
      if (way.command?.[1] !== 'start') {
        expectStep('start', await powered(site, 'start'));
        expectStep('shutdown', await powered(site, 'shutdown'));
      }
      assert.equal(wrong.join('\n\n'), '', `The first step: ${way.text}\n\n${wrong.join('\n\n')}`);
    });
});
