#!/usr/bin/env node
'use strict';
// The lab's Talos plugin for format 1, whose program sets no `timeouts.delete`. The real provider fails without it.
const { servePlugin } = require('../../lab/dist/lab/plugins/protocol/serve.js');
const { TalosProvider } = require('../../lab/dist/lab/plugins/talos/provider.js');

const provider = new TalosProvider();
provider.resource('talos:machine/configurationApply:ConfigurationApply').terraform.timeouts = ['create', 'update'];
void servePlugin(provider);
