import assert from 'node:assert/strict';
import { CommandProvider } from '../../../lab/plugins/command/provider.js';
import { PluginClient } from './plugin-client.js';

const RUN = 'command:local:run';

describe('command plugin', () => {
  let plugin: PluginClient;

  before(async () => {
    plugin = await PluginClient.startRealOr(new CommandProvider());
  });

  after(() => {
    plugin.close();
  });

  it('runs a command with its input, and returns the output', async () => {
    const { stdout, stderr } = await plugin.invoke(RUN, { command: 'echo made; cat >&2', stdin: 'typed' });
    assert.deepEqual([stdout, stderr], ['made', 'typed']);
  });

  it('removes only the last line break from the output', async () => {
    assert.equal((await plugin.invoke(RUN, { command: 'cat', stdin: 'made \n\n' }))['stdout'], 'made \n');
  });

  it('fails with the status, the command and its output', async () => {
    await assert.rejects(
      plugin.invoke(RUN, { command: 'echo no >&2; exit 3' }),
      /exit status 3: running "echo no >&2; exit 3":\nno/,
    );
  });
});
