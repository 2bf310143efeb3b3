// Preloaded by the Pulumi.yaml of a project. Pulumi would check the types of the program in every update of a rollout, by
// default with TypeScript 3.8, which cannot read those of this package. Pulumi.yaml has no option to turn that off.
process.env.PULUMI_NODEJS_TRANSPILE_ONLY ??= 'true';
