import assert from 'node:assert/strict';
import { METHODS, TABLE } from '../../../operations/src/methods/settings/table';
import { clusterVms, editStack, generations, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { SAMPLES } from '../../support/setting-samples';

type Id = keyof typeof SAMPLES;

const [CONTROL_PLANE, WORKER] = ['k8s-ctrl-1', 'k8s-work-1'];
/** The lab's Kubernetes has no IPv6. */
const IDS = (Object.keys(SAMPLES) as Id[]).filter((id) => id !== 'firstAddress');
const needing = (...methods: string[]) => IDS.filter((id) => methods.includes(METHODS[TABLE[id].effect]));

function writePatches(engine: EngineLab, changed: Id[]): void {
  editStack(engine, (document, nodes) => {
    for (const node of [CONTROL_PLANE, WORKER]) {
      const own = IDS.filter((id) => (SAMPLES[id].role ? CONTROL_PLANE : WORKER) === node);
      const patches = own.flatMap((id) => SAMPLES[id][changed.includes(id) ? 'after' : 'before'] ?? []);
      document.setIn([...nodes, node, 'patches'], JSON.parse(JSON.stringify(patches)));
    }
  });
}

/** Gives the stack file the settings that the samples change. Call it before the build. */
export function prepareSettings(engine: EngineLab): void {
  setKey(engine, 'releases.a.talos', 'v1.13.0');
  writePatches(engine, []);
}

/** Needs a cluster with three control planes that was built after `prepareSettings`. Leaves it healthy, with the samples applied. */
export function testSettings(engine: EngineLab): void {
  describe('a sample of each row of the table of settings', () => {
    const applied: Id[] = [];
    const write = (changed: Id[]): void => writePatches(engine, [...applied, ...changed]);

    afterEach(() => write([]));

    async function run(exitCode: number, ...args: string[]): Promise<string> {
      const { code, output } = await engine.proxOps(...args);
      assert.equal(code, exitCode, output);
      return output.replaceAll(/\s+/g, ' ');
    }

    async function assertSurvivesPowerCut(): Promise<void> {
      const { byHand } = engine.lab.parts.proxmox;
      const vms = clusterVms(engine).filter(({ template }) => !template);
      for (const { vmid } of vms) byHand.stop(vmid);
      for (const { vmid } of vms) byHand.start(vmid);
      await run(0, 'health', '--wait');
    }

    it('is refused by plan and up if the cluster or a volume must keep its setting', async () => {
      const refused = needing('refuse').filter((id) => id !== 'role');
      write(refused);
      for (const command of [['plan', '--json'], ['up']]) {
        const output = await run(2, ...command);
        for (const id of refused) assert.ok(output.includes(TABLE[id].because), `${id}: ${output}`);
        if (command[0] === 'plan') assert.match(output, /"setting": "cluster\.apiServer\./);
      }
      write(['role']);
      const { code, output } = await engine.proxOps('up');
      assert.ok(code !== 0 && output.includes(`refuses the machine configuration of ${CONTROL_PLANE}`), output);
    });

    it('is refused by a direct update, also if it needs a new disk or comes with a replacement', async () => {
      const before = generations(engine);
      const assertRefused = async (id: Id, ...args: string[]): Promise<void> => {
        write([id]);
        const { code, output } = await engine.pulumi(['up', '--yes', ...args]);
        assert.ok(code !== 0 && output.includes(TABLE[id].because), output);
      };
      await assertRefused('subnets');
      await assertRefused('systemVolume', '--skip-preview');
      await assertRefused('dataVolume', '--replace', `**::${WORKER}-vm`);
      assert.deepEqual(generations(engine), before);
    });

    for (const [command, methods, outcome] of [
      ['roll', ['replace'], 'replaced'],
      ['roll', ['reboot'], 'rebooted'],
      ['roll', ['drain'], 'configured'],
      ['up', ['apply', 'none'], 'configured'],
    ] as const)
      it(`is rolled out by the method ${methods[0]}`, async () => {
        applied.push(...needing(...methods));
        write([]);
        const events = await run(0, command, '--yes', '--json');
        assert.ok(events.includes(`"node":"${WORKER}","outcome":"${outcome}"`), events);
        assert.equal(events.includes('"phase":"drain"'), command === 'roll');
        await assertInvariants(engine);
      });

    it('leaves a cluster that is healthy after a power cut, and has nothing left to do', async () => {
      await assertSurvivesPowerCut();
      assert.deepEqual(JSON.parse(await engine.exits(0, 'plan', '--json')).nodes, []);
    });
  });
}
