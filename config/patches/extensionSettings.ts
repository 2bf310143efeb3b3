import { named } from '@prox-ops/operations/runtime/words';
import { Problem } from '../problem';
import { nodesOf } from '../rules/rule';
import type { StackConfig } from '../schema';
import { extensionsOf } from '../variants';
import { receivedPatches } from './receivers';

/** Official extensions whose service, of the same name, waits for an ExtensionServiceConfig. */
const WAITING = ['bird2', 'cloudflared', 'lldpd', 'nebula', 'netbird', 'newt', 'nut-client', 'tailscale', 'zerotier'];

/** Talos does not finish its boot while a service waits. */
export function unconfiguredExtensions(config: StackConfig): Problem[] {
  const settings = receivedPatches(config).filter(({ patch }) => patch['kind'] === 'ExtensionServiceConfig');
  return WAITING.flatMap((service) => {
    const configured = settings.filter(({ patch }) => patch['name'] === service).flatMap(({ nodes }) => nodes);
    const names = nodesOf(config)
      .filter(([, { variant }]) => extensionsOf(config, variant).includes(`siderolabs/${service}`))
      .map(([name]) => name)
      .filter((name) => !configured.some(([other]) => other === name));
    if (names.length === 0) return [];
    const found = `none for ${names.join(', ')}: Talos waits for it, and never finishes its boot`;
    return [
      new Problem(
        ['talos', 'extensions'],
        `a patch with an ExtensionServiceConfig named ${service}`,
        found,
        `Talos would never finish its boot on ${named(names)}, because the extension ${service} waits for ` +
          `its settings. Add a patch with an ExtensionServiceConfig named ${service}.`,
      ),
    ];
  });
}
