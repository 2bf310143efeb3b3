'use strict';
// .ci/lab-env loads this file into every Node process. Most of them end before optimized code would pay for its
// compilation. The tests and the lab run for minutes, so they keep the defaults. So does the driver: without optimized
// code, the scrypt of a backup's passphrase takes minutes.
const { argv } = require('node:process');

const script = argv[1] ?? '';
if (!/mocha|tsx|prox-ops-lab|prox-ops(\.js)?$/.test(script)) require('node:v8').setFlagsFromString('--max-opt=1');

// Pulumi records a stack trace for each property of each resource, and parses the source map of every file in it.
// Other programs keep theirs: npm reads the stack trace to tell HTTPS from HTTP.
if (script.includes('@pulumi/pulumi/cmd/')) Error.stackTraceLimit = 1;
