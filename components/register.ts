// Preloaded by the Pulumi.yaml of a project.
import util from 'node:util';

// Pulumi would check the types of the program in every update of a rollout. Pulumi.yaml has no option to turn that off.
process.env.PULUMI_NODEJS_TRANSPILE_ONLY ??= 'true';

// Pulumi prints an error with colours. Node then loops on the paths of the SDK's source maps, like
// node_modules/@pulumi/output.ts, until it has filled 4 GB (pulumi/pulumi#20567).
util.inspect = new Proxy(util.inspect, {
  apply: (inspect, _this, args: Parameters<typeof util.inspect>) =>
    util.types.isNativeError(args[0]) && args[1]?.colors
      ? inspect(args[0], { ...args[1], colors: false })
      : inspect(...args),
});
