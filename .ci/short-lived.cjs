'use strict';
// .ci/lab-env loads this file into every Node process. Most of them end before optimized code would pay for its
// compilation. The tests and the lab run for minutes, so they keep the defaults.
const { argv } = require('node:process');

const script = argv[1] ?? '';
if (!/mocha|tsx|prox-ops-lab/.test(script)) require('node:v8').setFlagsFromString('--max-opt=1');

// Pulumi records a stack trace for each property of each resource, and parses the source map of every file in it.
// Other programs keep theirs: npm reads the stack trace to tell HTTPS from HTTP.
if (script.includes('@pulumi/pulumi/cmd/')) Error.stackTraceLimit = 1;
