import { skipped, type Check } from '../cluster/check.js';

export const networkCheck: Check = {
  id: 'network',
  describe: 'a pod resolves the API by name, and reaches it through the service network and a pod on another node',
  how: 'Kubernetes: a Job on one node (label prox-ops.io/probe), removed afterwards',
  run: (ctx) => {
    if (ctx.settings.probeImage === undefined) return Promise.resolve(skipped('disabled (rollout.networkProbe)'));
    if (!ctx.probe) return Promise.resolve(skipped('this command creates no Job in the cluster'));
    return ctx.probe.look(ctx);
  },
};
