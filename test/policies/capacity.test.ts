import { hostCpu, hostLoss, hostMemory } from '../../policies/capacity';
import { UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, withProps } from '../support/policy-cluster';

const memory = (node: string, dedicated: unknown, stack = cluster()) =>
  withProps(stack, `${node}-vm`, { memory: { dedicated } });
const cpu = (node: string, of: object) => withProps(cluster(), `${node}-vm`, { cpu: of });

// baldar: 262144 MiB and 96 threads for k8s-ctrl-1 (16384 MiB, 4 cores) and three workers (32768 MiB, 16 cores).
describe('policies/capacity', () => {
  testPolicy(hostMemory, ({ passes, fails, cannotRun }) => {
    passes('enough memory on every host', cluster);
    passes('a host whose memory is used to the last MiB', () => memory('k8s-ctrl-1', 262_144 - 8192 - 3 * 32_768));
    fails(
      'a host that lacks one MiB',
      () => memory('k8s-ctrl-1', 262_144 - 8192 - 3 * 32_768 + 1),
      /baldar: .*k8s-ctrl-1.* 253953 MiB .* 253952 MiB .*262144 .* 8192/,
    );
    fails(
      'a host, whose VMs are named in the same order in every preview',
      () => memory('k8s-ctrl-1', 262_144).reverse(),
      /VMs \(k8s-ctrl-1, k8s-work-2/,
    );
    fails('a larger reserve', cluster, [/baldar: .* 70000 MiB/, /heimdall|odin/, /odin|heimdall/, /thor/], {
      reserve: 262_144 - 70_000,
    });
    cannotRun(
      'one VM’s memory, when the others already use too much',
      () => memory('k8s-ctrl-1', UNKNOWN.number, memory('k8s-work-2', 250_000)),
      /dedicated/,
      [/baldar: .* need 315536 MiB/],
    );
    cannotRun('one VM’s host', () => withProps(cluster(), 'k8s-work-1-vm', { nodeName: UNKNOWN.text }), /nodeName/);
  });

  testPolicy(hostCpu, ({ passes, fails, cannotRun }) => {
    passes('enough cores on every host', cluster);
    passes('a host whose cores are used to the last one', () => cpu('k8s-ctrl-1', { cores: 144 }));
    fails('one core too many', () => cpu('k8s-ctrl-1', { cores: 145 }), /baldar: .*k8s-ctrl-1.* 193 .* 192 \(2 .* 96 /);
    fails('too many cores over two sockets', () => cpu('k8s-ctrl-1', { cores: 80, sockets: 2 }), /have 208 virtual/);
    fails('a smaller ratio', () => cpu('k8s-ctrl-1', { cores: 49 }), /baldar: .* 97 .* 96 \(/, { ratio: 1 });
    cannotRun('one VM’s cores', () => cpu('k8s-ctrl-1', { cores: UNKNOWN.number }), /cores/);
  });

  testPolicy(hostLoss, ({ passes, fails, cannotRun }) => {
    passes('hosts that can take the VMs of any other', cluster);
    fails(
      'hosts that cannot take the VMs of any other',
      () =>
        ['k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5'].reduce(
          (stack, node) => memory(node, 150_000, stack),
          cluster(),
        ),
      [/baldar: .* 231920 MiB .* \d+ MiB free/, /heimdall: /, /odin: /, /thor: /],
    );
    cannotRun('one VM’s memory', () => memory('k8s-ctrl-1', UNKNOWN.number), /dedicated/);
  });
});
