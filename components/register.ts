// Preloaded by the Pulumi.yaml of a project whose program Pulumi compiles.

// Pulumi would check the types of the program in every update of a rollout. Pulumi.yaml has no option to turn that off.
process.env.PULUMI_NODEJS_TRANSPILE_ONLY ??= 'true';
