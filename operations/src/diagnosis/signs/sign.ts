import { safeText } from '../../runtime/safeText.js';

/** Something abnormal that a system reports, in its own words. It has no secret, and no line of an application's log. */
export interface Sign {
  /** Absent: it is about the endpoint of the cluster. */
  node?: string;
  /** Who reports it, such as `Proxmox`, `kernel` or `etcd`. */
  source: string;
  /** When it last happened, in UTC. For a state that has no time: when it was read. */
  at: string;
  /** The same, counted back from the reading. */
  secondsAgo: number;
  text: string;
}

/**
 * The most telling first. No rank names a cause: what fails below a node explains more than what fails above it, and every client
 * reports a `symptom` while its server is down.
 */
const RANKS = ['outside', 'machine', 'program', 'service', 'state', 'symptom'] as const;
export type SignRank = (typeof RANKS)[number];

/** A sign as its reader has found it. */
export interface RawSign {
  source: string;
  rank: SignRank;
  /** Milliseconds since the epoch. Undefined or NaN: it is so now. */
  at?: number | undefined;
  text: string;
  /** Our own words, which follow the quote even if that is cut. */
  note?: string | undefined;
}

/** Resolves to undefined if the request fails, or if its time or that of the whole reading is over. */
export type Ask = <T>(request: () => Promise<T>, timeout?: number) => Promise<T | undefined>;

const MOST_SIGNS = 8;
const MOST_OF_SOURCE = 3;
/** A source's next sign counts as this many ranks lower, so that a talkative source hides no other. */
const LOWER_BY = 1.5;
const LONGEST_QUOTE = 300;

/** The few that are shown. @param found the more telling first within each source and rank. */
export function mostTelling(found: RawSign[], now: number, redact: (text: string) => string): Sign[] {
  const rankOf = ({ rank }: RawSign): number => RANKS.indexOf(rank);
  const distinct = [...new Map(found.map((one) => [`${one.source} ${one.text}`, one])).values()];
  const ranked = distinct.toSorted((a, b) => rankOf(a) - rankOf(b));
  const bySource = Map.groupBy(ranked, ({ source }) => source);
  return [...bySource.values()]
    .flatMap((own) =>
      own.slice(0, MOST_OF_SOURCE).map((one, index) => ({ one, score: rankOf(one) + LOWER_BY * index })),
    )
    .toSorted((a, b) => a.score - b.score)
    .slice(0, MOST_SIGNS)
    .toSorted((a, b) => ranked.indexOf(a.one) - ranked.indexOf(b.one))
    .map(({ one: { source, at = NaN, text, note } }): Sign => {
      const time = Number.isNaN(new Date(at).getTime()) ? now : at;
      // A secret that is cut would no longer be recognized.
      const line = safeText(text, redact).replaceAll(/\s+/g, ' ').trim();
      const quote = line.length > LONGEST_QUOTE ? `${line.slice(0, LONGEST_QUOTE)}...` : line;
      return {
        source,
        at: new Date(time).toISOString(),
        secondsAgo: Math.max(0, Math.round((now - time) / 1000)),
        text: note === undefined ? quote : `${quote} ${safeText(note, redact)}`,
      };
    });
}
