import { portsOr } from '../stack/ports';
import { readHistory } from './history';
import { planDigest } from './planDigest';
import { readTokenAccess } from './privileges';

export const planPorts = portsOr({ readHistory, planDigest, readTokenAccess });
export type PlanPorts = ReturnType<typeof planPorts>;
