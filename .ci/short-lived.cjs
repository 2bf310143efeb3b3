'use strict';
// .ci/slow loads this file into every Node process. Most of them end before optimized code would pay for its
// compilation. The tests and the lab run for minutes, so they keep the defaults.
const { argv } = require('node:process');

if (!/mocha|tsx|prox-ops-lab/.test(argv[1] ?? '')) {
  require('node:v8').setFlagsFromString('--max-opt=1');
  // Pulumi records a stack trace for each property of each resource, and parses the source map of every file in it.
  Error.stackTraceLimit = 1;
}
