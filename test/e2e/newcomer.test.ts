import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { withValue } from '../../driver/stack/yamlEdit';
import { EngineLab } from '../support/engine-lab';

describe('a newcomer with a patch file and a terminal of 80 columns', function () {
  this.timeout(600_000);
  let engine: EngineLab;

  function set(section: string, keys: string[], value: unknown): void {
    const at = ['config', `prox-ops:${section}`, ...keys];
    writeFileSync(engine.stackFile, withValue(readFileSync(engine.stackFile, 'utf8'), at, value));
  }

  before(async () => {
    engine = await EngineLab.start({ base: 189, nodes: ['k8s-ctrl-1', 'k8s-work-1'] });
    set('linstor', [], undefined);
    set('roles', ['worker', 'memory'], '8G');
    set('nodes', ['k8s-work-1', 'patches'], '@worker.yaml');
    writeFileSync(join(engine.project, 'worker.yaml'), 'machine: {nodeLabels: {rack: 1.10}}');
  });

  after(() => engine?.close());

  it('sees what is built, and commands that can be pasted', async () => {
    const { code, output } = await engine.runWith({}, 'npx', '--no', 'prox-ops', 'up');
    assert.equal(code, 0, output);
    assert.match(output, /created VM k8s-work-1\n.*k8s-work-1 has joined.*: npx prox-ops kubeconfig/s);
    assert.doesNotMatch(output, /VmLegacy|default_|LinstorEvacuation/);
    const state = await engine.pulumi(['stack', 'export', '--show-secrets']);
    assert.ok(/rack: \\+"1\.10\\/.test(state.stdout), 'expected the label as it was typed');
  });

  it('sees why each node changes and that the API stops, and is asked again after a typo', async () => {
    writeFileSync(join(engine.project, 'worker.yaml'), 'machine: {env: {A: b}}');
    assert.equal((await engine.proxOps('release', '1.12.4')).code, 0);
    const session = `
      answer() { for _ in $(seq 300); do grep -qs "$1\\|Script done" screen && break; sleep 1; done; echo "$2"; }
      (answer "Type 'yes':" yse; answer "or 'no':" no) |
        script -qefc 'stty cols 80 rows 40; npx --no prox-ops roll' screen`;
    const { code, output } = await engine.runWith({ TERM: 'xterm', CI: '' }, 'sh', '-c', session);
    const text = stripVTControlCharacters(output).replaceAll('\r', '');
    assert.equal(code, 130, text);
    assert.doesNotMatch(text, /^│.{80}/m);
    assert.match(
      text.replaceAll(/\s+/g, ' '),
      /The Kubernetes API will be down.*only control plane keeps its VM.*k8s-work-1: .*a patch that needs a reboot.*Type 'yes' or 'no'/,
    );
  });
});
