import { portsOr } from '../stack/ports';
import { readHistory } from './history';
import { planDigest } from './planDigest';
import { readTokenAccess } from './privileges';
import { factoryList } from './unknownReleases';

export const planPorts = portsOr({ readHistory, planDigest, readTokenAccess, factoryList });
export type PlanPorts = ReturnType<typeof planPorts>;
