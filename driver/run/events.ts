import { EFFECTS, TOPICS, type WayOut, type Ways } from '@prox-ops/operations/runtime/findings/finding';
import type { PublishedFinding } from '@prox-ops/operations/runtime/findings/published';
import { DETAILS } from '@prox-ops/operations/runtime/contract/progress';
import { z } from 'zod';
import { OUTCOMES } from './outcomes';
import { ALL_PHASES } from './phases';

/**
 * Version of the event format. Increase it if a field is removed or changes its meaning, but not for new fields or
 * types.
 */
export const EVENT_VERSION = 1;

const outcome = z.enum(OUTCOMES);
const ms = z.number().nonnegative().describe('duration in milliseconds');
const phase = z.enum(ALL_PHASES);
const node = z.string().describe('name of the node');
const message = z.string().optional();

const runNode = z.object({
  name: z.string(),
  role: z.string().describe('controlplane or worker'),
  from: z.string().optional().describe('current Talos release; absent for a new node'),
  to: z.string(),
  kubernetes: z.object({ from: z.string(), to: z.string() }).optional().describe('absent: its version stays'),
  actions: z.array(z.string()).optional().describe('what roll, up or rollback does to it, in order'),
  expectedMs: ms.optional().describe('expected duration, estimated from earlier runs'),
  watch: z.number().optional().describe('seconds that the health checks keep running after its change'),
});

const finding = z.object({
  code: z.string().exactOptional().describe('the kind of problem; it never changes'),
  severity: z.enum(['blocker', 'warning']),
  topic: z.enum(TOPICS),
  node: z.string().optional().describe('the affected node; absent: all nodes'),
  object: z.string().describe('the object with the problem'),
  expected: z.string(),
  found: z.string(),
  message: z.string().exactOptional().describe('the problem as a sentence'),
  remedy: z.string().describe('how to fix it'),
  advice: z.string().exactOptional().describe('what a person reads instead of remedy; empty: nothing to do'),
  effect: z.enum(EFFECTS).exactOptional().describe('the cost that it reports'),
  lost: z.array(z.string()).exactOptional().describe('the names by which rollout.expendableVolumes accepts a loss'),
  workload: z.string().exactOptional().describe('the application that is down'),
  brokenNode: z.string().exactOptional().describe('the node to fix or replace'),
  ways: z.custom<Ways>().exactOptional().describe('how to keep or revert a manual change'),
  next: z.custom<WayOut>().exactOptional().describe('the remedy, with its edits and commands'),
  cause: z
    .custom<NonNullable<PublishedFinding['cause']>>()
    .exactOptional()
    .describe('the diagnosis that it follows from'),
});

const findings = z.array(finding).exactOptional().describe('what has stopped it, each with its code and way out');

const actor = z.object({
  name: z.string(),
  source: z.string().describe('source of the name: an environment variable, or login'),
  user: z.string().describe('account of the process'),
  host: z.string(),
  pid: z.number(),
  job: z.string().optional().describe('URL of the CI job'),
});

const stage = z.string().describe('such as machines, cluster or workloads');

const fluxObject = z.object({
  kind: z.string().describe('a source, Kustomization or HelmRelease'),
  name: z.string().describe('namespace/name'),
  ready: z.boolean(),
  suspended: z.boolean().describe('Flux does not reconcile it'),
  message: z.string().describe('message of its Ready condition: what it waits for'),
});

function event<Type extends string, Fields extends z.ZodRawShape>(type: Type, description: string, fields: Fields) {
  return z.object({ type: z.literal(type), ...fields }).describe(description);
}

/** All events of a run, for the live view, the event log and `--json`. */
export const runEvent = z.discriminatedUnion('type', [
  event('run.opened', 'a command was started: who, what and why', {
    command: z.string(),
    stack: z.string(),
    actor,
    arguments: z.array(z.string()),
    options: z.record(z.string(), z.unknown()).describe('options of the command line'),
    reason: z.string().optional().describe('--reason'),
  }),
  event('run.planned', 'a plan was made; nothing is changed yet', {
    nodes: z.array(z.string()).describe('the nodes that wait for a change, also those that this run leaves out'),
  }),
  event('run.started', 'the plan is confirmed, and changes begin', {
    runId: z.string(),
    command: z.string(),
    stack: z.string(),
    holder: z.string(),
    nodes: z.array(runNode),
    changes: z.array(runNode).optional().describe('the entries of the plan, in order; absent: each node has one'),
    inProgress: z.array(z.string()).optional().describe('nodes that earlier runs have left out of service'),
    parallel: z
      .number()
      .optional()
      .describe('maximum number of workers that are replaced at the same time; absent: one node at a time'),
  }),
  event('run.reconciled', 'leftovers of an interrupted run were cleaned up', { what: z.string() }),
  event('run.interrupted', 'Ctrl-C, or a signal to stop', { message: z.string() }),
  event('preflight', 'results of the preflight checks (docs/checks.md); nothing is changed yet', {
    blockers: z.array(finding),
    warnings: z.array(finding),
    replicas: z
      .record(z.string(), z.object({ count: z.number(), bytes: z.number() }))
      .describe('replicas that LINSTOR has to move, by node'),
  }),
  event('plan.values', 'the settings that the plan changes, as in `plan --json`; secrets are hidden', {
    differences: z.array(
      z.object({ node, of: z.string(), setting: z.string(), live: z.string().optional(), next: z.string().optional() }),
    ),
  }),
  event('prepare.started', 'templates and images are being created', { resources: z.number() }),
  event('prepare.finished', 'templates and images are ready', { ms }),
  event('batch.started', 'several workers are replaced at the same time', {
    nodes: z.array(z.string()),
    limit: z.number().describe('maximum number of workers in a batch'),
  }),
  event('stage.started', 'a step that concerns the whole cluster begins', { stage }),
  event('stage.finished', 'that step has ended', { stage, ms }),
  event('flux', 'state of the Flux objects, after each change', { objects: z.array(fluxObject) }),
  event('node.started', 'the change of a node begins', {
    node,
    index: z.number().describe('position in the run, from 0'),
    of: z.number(),
    from: z.string().optional(),
    to: z.string(),
    changes: z.array(z.string()).optional().describe('what changes on the node, in words'),
  }),
  event('phase.started', 'a phase of that change begins', { node, phase }),
  event('phase.finished', 'that phase has succeeded', { node, phase, ms }),
  event(
    'data.copied',
    'all copies on the data disk of the new machine are complete; only what had changed was copied',
    {
      node,
      bytes: z.number().nonnegative(),
    },
  ),
  event('rollback.started', 'a node gets its previous release', {
    node,
    from: z.string(),
    to: z.string(),
    why: z.string(),
  }),
  event('progress', 'what a step does or waits for', {
    node: node.optional(),
    message: z.string(),
    step: z.string().optional().describe('the step that reports it; the message begins with this name and a colon'),
    detail: z.enum(DETAILS).optional().describe('the step log leaves it out, or shows it only if the wait lasts'),
  }),
  event('node.signs', 'the change of a node has failed: what the systems report now, the most telling first', {
    node,
    signs: z.array(
      z.object({
        node: node.exactOptional().describe("absent: it is about the cluster's endpoint"),
        source: z.string().describe('who reports it'),
        at: z.string().describe('when it last happened, in UTC'),
        secondsAgo: z.number(),
        text: z.string(),
      }),
    ),
  }),
  event('node.finished', 'the change of a node has ended', { node, outcome, ms, message, findings }),
  event('notice', 'a problem that does not stop the run, such as a notification that could not be sent', {
    subject: z.string(),
    message: z.string(),
    hint: z.literal(true).optional().describe('it says why a wait may never end, and is shown at once'),
  }),
  event('run.finished', 'the command has ended', {
    outcome: z
      .enum(['done', 'nothing to do', 'incomplete', 'paused', 'stopped', 'failed'])
      .describe(
        'incomplete: a node is held on an older release, or a setting is not in effect. paused: no time is left for the next node; the exit code is 0, and the next run continues',
      ),
    ms,
    exitCode: z.number().int(),
    message,
    findings,
  }),
]);

const envelope = z.object({
  v: z.literal(EVENT_VERSION),
  run: z.string().describe('id of the run; ids sort by time'),
  at: z.iso.datetime().describe('UTC'),
});

/** One line of an event log. */
export const recordedEvent = z.intersection(envelope, runEvent);

/** Must not contain secrets. */
export type RunEvent = z.infer<typeof runEvent>;
export type RunNode = z.infer<typeof runNode>;
export type Actor = z.infer<typeof actor>;
export type LoggedEvent = RunEvent & z.infer<typeof envelope>;
export type RunFinishedEvent = Extract<LoggedEvent, { type: 'run.finished' }>;
