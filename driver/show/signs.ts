import { duration, printable } from '../run/format';
import type { SystemSign } from '../run/results';

/** What the systems report, under a heading for each node. */
export function signLines(signs: readonly SystemSign[]): string[] {
  return [...Map.groupBy(signs, ({ node }) => node)].flatMap(([node = "the cluster's endpoint", own]) => [
    `What the systems report about ${node}:`,
    ...own.map(({ source, secondsAgo, text }) => {
      const when = secondsAgo === 0 ? 'now' : `${duration(1000 * secondsAgo)} ago`;
      return printable(`  ${source}, ${when}: ${text}`);
    }),
  ]);
}
