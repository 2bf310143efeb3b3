import * as pulumi from '@pulumi/pulumi';
import { StateBackend } from './stateBackend';
import { BACKEND_KEYS, validateBackend } from './config';

const config = new pulumi.Config();
const given = Object.fromEntries(BACKEND_KEYS.map((key) => [key, config.get(key)]));
const settings = validateBackend(given);

const backend = new StateBackend('state', { ...settings, region: new pulumi.Config('aws').require('region') });

/** For `pulumi login` or PULUMI_BACKEND_URL. */
export const backendUrl = backend.url;
