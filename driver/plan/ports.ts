import { portsOr } from '../stack/ports';
import { readHistory } from './history';
import { planDigest } from './planDigest';
import { readTokenAccess } from './privileges';
import { factoryReleases } from './unknownReleases';

export const planPorts = portsOr({ readHistory, planDigest, readTokenAccess, factoryReleases });
export type PlanPorts = ReturnType<typeof planPorts>;
