import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import type { Command } from 'commander';
import { upText } from '../../../../driver/cli/commands/up';
import { pathOf } from '../../../../driver/cli/examples';
import { checkSituation, Refused } from '../../../../driver/cli/situation/check';
import { readSituation, situationText, type SituationKind } from '../../../../driver/cli/situation/read';
import { REACTIONS } from '../../../../driver/cli/situation/table';
import { SimulatedStack } from '../../../simulation/engine/stack';
import { Process } from '../../../simulation/process';
import { product } from '../../../simulation/product';
import type { RollRequest } from '../../../simulation/request';
import { Scenario } from '../../../simulation/scenario';
import { REPOSITORY } from '../../../support/stack-files';
import { StackView } from '../../../../driver/engine/view';

/** Compiled, because it loads each command with `import()`. */
const { buildProgram } = product('build/driver/cli/program');

const KINDS = ['not built', 'destroyed', 'off', 'unreachable', 'host drained', 'half rolled'] as const;

/** In the order of KINDS. `.` runs, `n` names the situation and runs, `R` names it and refuses. */
const TABLE: Record<string, string[]> = {
  '. . R n R .': ['up'],
  'R R R n R .': ['roll'],
  'R R R . R .': ['reboot', 'rollback'],
  'n n R . R .': ['abort'],
  'R R . . . .': ['secrets accept'],
  'n n R n . .': ['plan'],
  'R R R . n n': ['health', 'verify'],
  'R R R n n n': ['versions', 'secrets rotate'],
  'R R R n . .': ['backup', 'snapshot', 'host drain', 'host resume'],
  '. n . . . .': ['kubeconfig', 'talosconfig'],
  'n n . . . .': ['shutdown'],
  'n R . . . n': ['start'],
  '. . n n n .': ['rebuild'],
  'n n n n n n': ['ci checks'],
  'n n n n . .': ['ci roll'],
  '. . . . . .': [
    ...[
      'init',
      'release',
      'adopt',
      'config check',
      'config render',
      'config schema',
      'pause',
      'unlock',
      'inspect',
      'status',
      'check',
    ],
    ...['report', 'secrets ages', 'secrets export', 'secrets check', 'secrets set', 'secrets import', 'restore'],
    ...['catch-up', 'restore-disk', 'destroy', 'orphans', 'templates', 'env', 'completion', 'ci init', 'ci guard'],
    ...['ci release', 'ci comment', 'ci issues', 'ci decide', 'ci take', 'ci stopped'],
  ],
};

const TEXTS: Record<SituationKind, string> = {
  'not built': 'The cluster simulated is not built yet. To build it: npx prox-ops up',
  destroyed:
    'The cluster simulated is destroyed. To build it again, empty unless you add --snapshot FILE: npx prox-ops rebuild',
  off: 'The cluster simulated is off. To start it: npx prox-ops start',
  unreachable:
    'The cluster simulated does not answer. etcd has lost its quorum, and no node can be replaced until it is back. c1 is down, because its VM 101 is stopped. c3 is down, because its VM 103 is stopped. To start the stopped nodes: npx prox-ops start',
  'host drained':
    'The host loki is drained, with w2 and c2 out of service. When the work on that host is done: npx prox-ops host resume loki',
  'half rolled':
    'An earlier run has not finished w2, which may be out of service. To finish its work: npx prox-ops roll',
};

const SECRETS = {
  urn: 'urn:pulumi:simulated::prox-ops::prox-ops:talos:TalosSecrets$talos:machine/secrets:Secrets::lab-secrets',
  type: 'talos:machine/secrets:Secrets',
};
const OUTPUTS = {
  urn: 'urn:pulumi:simulated::prox-ops::pulumi:pulumi:Stack::stack',
  type: 'pulumi:pulumi:Stack',
  outputs: { kubeconfig: 'current-context: admin@simulated\n', talosconfig: 'context: simulated\n' },
};
const HOUR = 3_600_000;

function commandsOf(command: Command = buildProgram('0.0.0')): Command[] {
  return command.commands.length === 0 ? [command] : command.commands.flatMap((inner) => commandsOf(inner));
}

/** A simulated cluster, as a new command finds it. */
class Found {
  readonly stack: SimulatedStack;

  constructor(readonly site: Scenario) {
    this.stack = new SimulatedStack(site, new Process(site.world, 'laptop', 'command'), []);
  }

  static async running(request: RollRequest = { nodes: ['w2'], method: 'shutdown' }): Promise<Found> {
    return new Found(await Scenario.start(request));
  }

  withState(...resources: object[]): this {
    this.stack.ports.stateWithoutCli = () => Promise.resolve({ version: 3, deployment: { resources } });
    return this;
  }

  stop(...nodes: string[]): this {
    const { machines } = this.site.world;
    for (const node of nodes) machines.stop(machines.of(node)!);
    return this;
  }

  async text(): Promise<string | undefined> {
    const situation = await this.site.world.clock.run(readSituation(new StackView(this.stack.asStack())), HOUR);
    return situation && situationText(situation);
  }

  /** @returns the letter of the table, and what the user reads. */
  async reaction(command: string, options: object = {}): Promise<[letter: string, text?: string]> {
    const notes: string[] = [];
    try {
      const checked = checkSituation(this.stack.asStack(), command, options, (note) => notes.push(note));
      await this.site.world.clock.run(checked, HOUR);
      return notes.length === 0 ? ['.'] : ['n', notes.join('\n')];
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return ['R', error.message];
    }
  }
}

const ARRANGE: Record<SituationKind, () => Promise<Found>> = {
  'not built': async () => (await Found.running()).withState(),
  destroyed: async () => (await Found.running()).withState(OUTPUTS, SECRETS),
  off: async () => {
    const found = await Found.running();
    await found.site.expect(0, found.site.shutdown());
    return found;
  },
  unreachable: async () => (await Found.running()).stop('c1', 'c3'),
  'host drained': async () => {
    const found = await Found.running({ nodes: ['c2', 'w2'], method: 'host' });
    await found.site.expect(0, found.site.drain());
    return found;
  },
  'half rolled': async () => {
    const fault = { kind: 'kill', who: 'both' } as const;
    const site = await Scenario.start({ nodes: ['w2'] }, { step: 'evacuate w2', request: 1, fault });
    await site.expect('killed', site.roll());
    return new Found(site);
  },
};

describe('every command in every situation of the cluster', () => {
  const commands = commandsOf().map(pathOf);
  const rows = Object.entries(TABLE).flatMap(([row, names]) => names.map((name) => [name, row.split(' ')] as const));

  it('has a row for each command, in the product and in this test', () => {
    assert.deepEqual(Object.keys(REACTIONS).sort(), commands.toSorted());
    assert.deepEqual(rows.map(([name]) => name).sort(), commands.toSorted());
  });

  for (const [column, kind] of KINDS.entries())
    it(`names the situation and the next command, and refuses only what cannot work: ${kind}`, async () => {
      const found = await ARRANGE[kind]();
      assert.equal(await found.text(), TEXTS[kind]);
      const refusal = `This command cannot run, because ${TEXTS[kind].replace(/^./, (first) => first.toLowerCase())}`;
      for (const [command, row] of rows) {
        const text = { n: [TEXTS[kind]], R: [refusal] }[row[column]!] ?? [];
        assert.deepEqual([command, ...(await found.reaction(command))], [command, row[column], ...text]);
      }
      const next = TEXTS[kind].split('npx prox-ops ')[1]!.replace(' loki', '');
      assert.deepEqual(await found.reaction(next), ['.']);
    });

  for (const [kind, next] of [
    ['off', 'start'],
    ['unreachable', 'start'],
    ['host drained', 'resume'],
    ['half rolled', 'roll'],
  ] as const)
    it(`runs again after the command that it names: ${kind}`, async () => {
      const found = await ARRANGE[kind]();
      const { site } = found;
      await site.world.clock.run(site[next]().result, HOUR);
      assert.equal(await found.text(), undefined, site.story);
    });

  it('says nothing about a running cluster, and asks it only for its lease', async () => {
    const found = await Found.running();
    for (const command of commands) {
      const requests: string[] = [];
      found.site.world.trouble = ({ request }) => (requests.push(request), {});
      assert.deepEqual(await found.reaction(command), ['.'], command);
      assert.match(requests.join('\n'), /^(GET \S+\/leases\/prox-ops-rollout)?$/, command);
    }
  });

  it('leaves a rollout that is at work to the lock', async () => {
    const found = await Found.running({ nodes: ['w2'] });
    const { site } = found;
    site.roll('desktop');
    const { clock } = site.world;
    for (let second = 0; second < 600 && !site.story.includes('cordoned'); second++)
      await clock.run(clock.delay(1000), HOUR);
    assert.match(site.story, /cordoned/);
    assert.equal(await found.text(), undefined);
  });

  it('still gives a script its report, and lets health wait, while the cluster is off', async () => {
    const found = await ARRANGE.off();
    assert.deepEqual(await found.reaction('plan', { out: ['plan.md'] }), ['n', TEXTS.off]);
    assert.deepEqual(await found.reaction('verify', { json: true }), ['n', TEXTS.off]);
    assert.deepEqual(await found.reaction('health', { wait: true }), ['n', TEXTS.off]);
    assert.deepEqual(await found.reaction('versions', { offline: true }), ['.']);
  });

  it('keeps the exit codes that scripts know for a stack without a cluster', async () => {
    const { stack, site } = await ARRANGE['not built']();
    for (const [command, exitCode] of Object.entries({ health: 1, backup: 2, 'host drain': 2, 'secrets rotate': 2 })) {
      const checked = checkSituation(stack.asStack(), command, {}, () => undefined);
      await assert.rejects(site.world.clock.run(checked, HOUR), { exitCode }, command);
    }
  });

  it('does not let versions --check report a cluster that is off as outdated', async () => {
    const { stack, site } = await ARRANGE.off();
    const checked = checkSituation(stack.asStack(), 'versions', { check: true }, () => undefined);
    await assert.rejects(site.world.clock.run(checked, HOUR), { exitCode: 1 });
  });

  it('takes no release back while a node is half rolled', async () => {
    assert.equal((await (await ARRANGE['half rolled']()).reaction('release', { undo: true }))[0], 'R');
  });

  it('lets a command report a state that cannot be read', async () => {
    const found = await Found.running();
    found.stack.ports.stateWithoutCli = () => Promise.reject(new Error('access denied'));
    assert.deepEqual(await found.reaction('roll'), ['.']);
  });

  it('does not let up end as if an unreachable cluster ran', async () => {
    const found = await ARRANGE.unreachable();
    const situation = await found.site.world.clock.run(readSituation(new StackView(found.stack.asStack())), HOUR);
    const unchanged = 'Nothing had to be changed in the cluster simulated.';
    const text = (of: typeof situation) => upText('simulated', { isNew: false, hasChanged: false }, of);
    assert.deepEqual([text(undefined), text(situation)], [unchanged, `${unchanged} ${TEXTS.unreachable}`]);
  });
});

describe('the cause of a situation', () => {
  it('is a host that is offline, although its VMs do not run either', async () => {
    const found = (await Found.running()).stop('c1', 'c2', 'c3');
    const { world } = found.site;
    const site = world.site();
    world.site = () => ({ ...site, hosts: site.hosts.map((host) => ({ ...host, online: host.name !== 'odin' })) });
    assert.match((await found.text()) ?? '', /odin is offline\. Switch that host on/);
  });

  it('is unknown if Proxmox does not answer either, and then nothing is refused', async () => {
    const found = (await Found.running()).stop('c1', 'c2', 'c3');
    found.site.world.site = () => {
      throw new ProxmoxError('no route to host');
    };
    assert.match((await found.text()) ?? '', /Proxmox API does not answer.*no route to host\. Make it reachable/);
    for (const command of Object.keys(REACTIONS)) assert.notEqual((await found.reaction(command))[0], 'R', command);
  });

  it('is their API servers if the control planes run and the API is silent', async () => {
    const found = await Found.running();
    found.site.world.machines.controlPlanes.serving = () => [];
    assert.match(
      (await found.text()) ?? '',
      /c1 does not serve the Kubernetes API \(connection refused\).*health c1\n/s,
    );
  });

  it('is the replacement of the only control plane while that is off, so roll can finish it', async () => {
    const found = (await Found.running({ nodes: ['c1'], oneControlPlane: true })).stop('c1');
    assert.equal(await found.text(), TEXTS.off);
    found.site.restoreOldState('c1');
    assert.equal(await found.text(), TEXTS['half rolled'].replace('w2', 'c1'));
    assert.deepEqual(await found.reaction('roll'), ['.']);
  });

  it('is an interrupted build or teardown if the state still has VMs', async () => {
    const found = await Found.running();
    const { entries } = found.site.backend;
    assert.match((await found.withState(SECRETS, ...entries).text()) ?? '', /only partly built\..*prox-ops up$/);
    const partly = await found.withState(OUTPUTS, SECRETS, ...entries).text();
    assert.match(partly ?? '', /partly destroyed\..*prox-ops destroy$/);
  });
});

describe('the command line in the project of a destroyed cluster', () => {
  const environment = { ...process.env };
  let project: string;

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    writeFileSync(join(project, path), text);
  }

  beforeEach(() => {
    project = mkdtempSync(join(tmpdir(), 'prox-ops-situation-'));
    const state = JSON.parse(readFileSync(join(REPOSITORY, 'test/fixtures/encrypted-stack/state.json'), 'utf8'));
    state.checkpoint.Latest.resources = [OUTPUTS, SECRETS];
    write('.pulumi/stacks/example/simulated.json', JSON.stringify(state));
    write('Pulumi.yaml', 'name: example\nruntime: nodejs\n');
    write('Pulumi.simulated.yaml', readFileSync(join(REPOSITORY, 'test/simulation/stack.yaml'), 'utf8'));
    const backend = { PULUMI_BACKEND_URL: `file://${project}`, PULUMI_CONFIG_PASSPHRASE: 'public passphrase' };
    Object.assign(process.env, backend, { PULUMI_STACK: 'simulated' });
  });

  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
    Object.assign(process.env, environment);
    rmSync(project, { recursive: true });
  });

  async function proxOps(line: string): Promise<[exitCode: unknown, output: string]> {
    let output = '';
    // Each command cleans up at the exit. Here they share one process, and Node's warning about that would be in the output.
    process.setMaxListeners(process.getMaxListeners() + 1);
    const streams = [process.stdout, process.stderr].map((stream) => [stream, stream.write.bind(stream)] as const);
    for (const [stream] of streams) stream.write = (text: string) => Boolean((output += text));
    try {
      await buildProgram('0.0.0').parseAsync([...line.split(' '), '--cwd', project], { from: 'user' });
      return [process.exitCode, output.replace(` --cwd ${project}`, '').replaceAll(/\s+/g, ' ').trim()];
    } finally {
      for (const [stream, original] of streams) stream.write = original;
      process.exitCode = undefined;
    }
  }

  it('refuses before a command starts', async () => {
    const refusal = `prox-ops: This command cannot run, because ${TEXTS.destroyed.replace('The', 'the')}`;
    for (const line of ['health', 'verify', 'reboot w1', 'host drain odin', 'backup home.age', 'secrets rotate'])
      assert.deepEqual([line, ...(await proxOps(line))], [line, 2, refusal]);
  });

  it('shows the situation in status, also as JSON', async () => {
    assert.deepEqual(await proxOps('status'), [1, TEXTS.destroyed]);
    const { situation, nodes } = JSON.parse((await proxOps('status --json'))[1]);
    assert.deepEqual([situation, nodes.length], [{ kind: 'destroyed', message: TEXTS.destroyed }, 7]);
  });

  it('names rebuild, not destroy or up, while a rebuild is unfinished', async () => {
    write('.prox-ops/rebuild/simulated.json', '{}');
    assert.match((await proxOps('status'))[1], /not rebuilt.*prox-ops rebuild$/);
  });
});
