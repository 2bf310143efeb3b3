import { strict as assert } from 'assert';
import * as pulumi from '@pulumi/pulumi';

describe('the program', function () {
  this.timeout(60000);
  const created: pulumi.runtime.MockResourceArgs[] = [];

  before(async () => {
    const mocks: pulumi.runtime.Mocks = {
      newResource: (args) => {
        created.push(args);
        return { id: args.name, state: args.inputs };
      },
      call: ({ inputs }) => inputs,
    };
    await pulumi.runtime.setMocks(mocks, 'prox-ops', 'home');
    require('./members'); // your program, like ./index
    await pulumi.runtime.disconnect(); // waits for all resources
  });

  it('stores the host of each worker', () => {
    const maps = created.filter(({ type }) => type === 'kubernetes:core/v1:ConfigMap');
    assert.ok(maps.length > 0);
    for (const { name, inputs } of maps)
      assert.equal(inputs.data.host, created.find((vm) => vm.name === `${name}-vm`)?.inputs.nodeName);
  });
});
