import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as pulumi from '@pulumi/pulumi';

void test('the program stores the host of each worker', async () => {
  const created: pulumi.runtime.MockResourceArgs[] = [];
  const mocks: pulumi.runtime.Mocks = {
    newResource: (args) => {
      created.push(args);
      return { id: args.name, state: args.inputs };
    },
    call: ({ inputs }) => inputs,
  };
  await pulumi.runtime.setMocks(mocks, 'prox-ops', 'home');
  await import('./members.ts'); // your program, like ./index.ts
  await pulumi.runtime.disconnect(); // waits for all resources

  const maps = created.filter(({ type }) => type === 'kubernetes:core/v1:ConfigMap');
  assert.ok(maps.length > 0);
  for (const { name, inputs } of maps)
    assert.equal(inputs.data.host, created.find((vm) => vm.name === `${name}-vm`)?.inputs.nodeName);
});
