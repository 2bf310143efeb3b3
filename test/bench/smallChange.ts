import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STABLE_FOR } from '@prox-ops/operations/methods/settings/machineChecks';
import { parseMachineConfiguration } from '@prox-ops/operations/clients/talosOutput';
import Table from 'cli-table3';
import { parseAllDocuments } from 'yaml';
import { setKey } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { production, REPOSITORY } from '../support/stack-files';
import { atTerminal } from '../support/terminal';
import { cheapest, type Cost, costOf, inTurns } from './cost';
import { USUAL_MEMORY } from './memory';
import { succeeded } from './report';

const BASE = 116;
const FEW = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const REPEATS = 3;
const [SYSCTL, VALUE] = ['vm.max_map_count', '262147'];
/** What is left of the deliberate waits is the time for which each machine must stay healthy. */
const WITHOUT_WATCH = { watchTime: 0, firstWatchTime: 0, healthPasses: 1 };

type Row = [what: string, cost: Partial<Cost>, against: string, reference: Cost, goal: number];

type Applied = { own: Cost; talosctl: Cost };
type OnFewNodes = Applied & Record<'plan' | 'dryRun' | 'status', Cost> & { firstValue: number };

let onFewNodes: Promise<OnFewNodes> | undefined;

/** The three topics share this cluster. */
function measureFewNodes(): Promise<OnFewNodes> {
  return (onFewNodes ??= withCluster(FEW, async (engine) => {
    const plan = await cheapest(2, () => succeeded(engine.proxOps('plan')));
    const applyWithTalosctl = await changeSysctl(engine);
    const [dryRun, status] = await inTurns(REPEATS, [
      () => applyWithTalosctl('--dry-run'),
      () => succeeded(engine.proxOps('status')),
    ]);
    const firstValue = Math.min(await firstValueOfPlan(engine), await firstValueOfPlan(engine));
    return { plan, dryRun: dryRun!, status: status!, firstValue, ...(await applySysctl(engine, applyWithTalosctl)) };
  }));
}

/** How soon `status` and `plan` show one changed sysctl, compared with a dry run of talosctl for each node. */
export async function pending(): Promise<string> {
  const { status, firstValue, dryRun } = await measureFewNodes();
  return table([
    ['status', status, 'dry runs of talosctl', dryRun, 2],
    ['plan shows the first changed value', { ms: firstValue }, 'dry runs of talosctl', dryRun, 3],
  ]);
}

/** One sysctl on four nodes, compared with a plan without changes. */
export async function sysctl(): Promise<string> {
  const { own, plan, talosctl } = await measureFewNodes();
  const what = `one sysctl on ${FEW.length} nodes, without the waits`;
  return `${table([[what, own, 'plan without changes', plan, 2]])}\ntalosctl takes ${seconds(talosctl.ms)} for it.`;
}

/** What each further node adds to the change of one sysctl, compared with one `talosctl apply-config`. */
export async function furtherNode(): Promise<string> {
  const all = Object.keys(production().nodes);
  const few = await measureFewNodes();
  const many = await withCluster(all, async (engine) => applySysctl(engine, await changeSysctl(engine)));
  const more = all.length - FEW.length;
  const each = { ms: (many.own.ms - few.own.ms) / more, cpu: (many.own.cpu - few.own.cpu) / more };
  const one = { ms: many.talosctl.ms / all.length, cpu: many.talosctl.cpu / all.length };
  const what = `each further node from ${FEW.length} to ${all.length}, without the waits`;
  return table([[what, each, 'talosctl apply-config', one, 25]]);
}

async function withCluster<T>(nodes: string[], act: (engine: EngineLab) => Promise<T>): Promise<T> {
  const engine = await EngineLab.start({ base: BASE, nodes, rollout: WITHOUT_WATCH });
  try {
    await succeeded(engine.proxOps('up'));
    await engine.lab.armed();
    Object.assign(engine.environment, USUAL_MEMORY);
    return await act(engine);
  } finally {
    await engine.close();
  }
}

/** The CPU time includes the checks during the waits. */
async function applySysctl(engine: EngineLab, applyWithTalosctl: () => Promise<void>): Promise<Applied> {
  const { ms, cpu } = await costOf(() => succeeded(engine.proxOps('up')));
  const waits = engine.lab.status().machines.length * STABLE_FOR * 1000;
  return { own: { ms: ms - waits, cpu }, talosctl: await cheapest(REPEATS, applyWithTalosctl) };
}

/** Edits the stack file. @returns what applies the same change with talosctl and ready files, to one node after the other. */
async function changeSysctl(engine: EngineLab): Promise<(...flags: string[]) => Promise<void>> {
  await succeeded(engine.proxOps('talosconfig', 'talosconfig'));
  const talosctl = (address: string, ...args: string[]) =>
    succeeded(engine.runWith({}, 'talosctl', ...args, '--talosconfig', 'talosconfig', '-e', address, '-n', address));
  const addresses = engine.lab.status().machines.map(({ address }) => address ?? '');
  for (const address of addresses) {
    const { stdout } = await talosctl(address, 'get', 'machineconfig', 'v1alpha1', '-o', 'json');
    const documents = parseAllDocuments(parseMachineConfiguration(stdout) ?? '');
    documents.find((document) => document.has('machine'))?.setIn(['machine', 'sysctls', SYSCTL], VALUE);
    writeFileSync(join(engine.project, `${address}.yaml`), documents.map(String).join(''));
  }
  setKey(engine, 'talos.patches', { cluster: [{ machine: { sysctls: { [SYSCTL]: VALUE } } }] });
  return async (...flags) => {
    for (const address of addresses) await talosctl(address, 'apply-config', '--file', `${address}.yaml`, ...flags);
  };
}

/** Milliseconds until a terminal shows the new value. */
async function firstValueOfPlan(engine: EngineLab): Promise<number> {
  const place = { cwd: engine.project, env: { ...engine.lab.processEnvironment(), ...engine.environment } };
  const command = `'${process.execPath}' '${join(REPOSITORY, 'driver/bin/prox-ops.js')}' plan`;
  const started = performance.now();
  let shown = 0;
  await atTerminal(command, place, [[new RegExp(VALUE), () => void (shown = performance.now())]]);
  return shown - started;
}

const seconds = (ms?: number): string => (ms === undefined ? '-' : `${(ms / 1000).toFixed(2)} s`);

function table(rows: Row[]): string {
  const head = ['what', 'time', 'CPU', 'compared with', 'time', 'CPU', 'ratio', 'of CPU', 'goal'];
  const result = new Table({ style: { head: [], border: [] }, head });
  const ratio = (value: number | undefined, of: number): string =>
    value === undefined ? '-' : (value / of).toFixed(1);
  for (const [what, { ms, cpu }, against, reference, goal] of rows)
    result.push([
      ...[what, seconds(ms), seconds(cpu), against, seconds(reference.ms), seconds(reference.cpu)],
      ...[ratio(ms, reference.ms), ratio(cpu, reference.cpu), goal],
    ]);
  return result.toString();
}
