#!/usr/bin/env node
'use strict';
require('@prox-ops/operations/runtime/requireNode');
const { enableCompileCache } = require('node:module');
const { join } = require('node:path');
const { defaultCacheDirectory } = require('../../build/tools/locations.js');

// Node keeps compiled code for the next start, here and in the programs that Pulumi starts.
process.env.NODE_COMPILE_CACHE ??= join(defaultCacheDirectory(), 'compiled');
enableCompileCache(process.env.NODE_COMPILE_CACHE);
require('../../build/driver/cli/main.js');
