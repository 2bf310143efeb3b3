import type { NodePlan } from '../plan';

/*
 * Most nodes of a large cluster differ only in their hostname, MACs and addresses. The rules of the stack file check
 * these values, so talosctl needs to see only one of those nodes.
 */

type Node = Pick<NodePlan, 'name' | 'nics'>;

/** The lines of YAML with the values that only this node has, without their indentation. */
function ownLines({ name, nics }: Node): string[] {
  const ofNics = nics.flatMap(({ mac, address, ipv6 }) => [
    `hardwareAddr: ${mac.toLowerCase()}`,
    ...[address, ipv6].flatMap((cidr) => (cidr === undefined ? [] : `- ${cidr}`)),
  ]);
  return [`hostname: ${name}`, ...ofNics];
}

/** A machine configuration or a patch that is the same for all nodes that are alike. */
export function withoutOwnValues(yaml: string, node: Node): string {
  const own = ownLines(node);
  // YAML has no NUL, so no text looks like a placeholder.
  return yaml.replace(/[^ \n].*/g, (line) => (own.includes(line) ? `\0${own.indexOf(line)}` : line));
}
