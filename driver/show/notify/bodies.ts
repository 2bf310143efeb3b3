import type { LoggedEvent } from '../../run/events';
import type { Message } from './messages';
import type { NotificationTarget } from './targets';

/** A POST request. Its URL is a secret. */
export interface Post {
  url: string;
  body: object;
}

/**
 * The colour is for Discord, the mark for Slack, and the rest for ntfy. Rollouts run at night: up to priority 2, a phone makes
 * no sound.
 */
const MOODS: Record<Message['mood'], { colour: number; mark: string; priority: number; tag: string }> = {
  news: { colour: 0x3498db, mark: '🔄', priority: 2, tag: 'arrows_counterclockwise' },
  good: { colour: 0x2ecc71, mark: '✅', priority: 2, tag: 'white_check_mark' },
  warning: { colour: 0xf39c12, mark: '⚠️', priority: 3, tag: 'warning' },
  bad: { colour: 0xe74c3c, mark: '🚨', priority: 4, tag: 'rotating_light' },
};

/** The message in the form of its receiver. None of them formats its text or notifies anyone who is named in it. */
export function postFor({ kind, url }: NotificationTarget, message: Message, event: LoggedEvent): Post {
  if (kind === 'ntfy') return ntfyPost(url, message);
  if (kind === 'webhook') return { url, body: { ...message, event } };
  return { url, body: kind === 'slack' ? slackBody(message) : discordBody(message) };
}

/** Discord refuses messages that exceed these lengths. */
const DISCORD = { title: 256, text: 4096 };

function discordBody({ title, text, mood, at }: Message): object {
  const description = text === undefined ? {} : { description: block(text) };
  return {
    username: 'prox-ops',
    allowed_mentions: { parse: [] },
    embeds: [{ title: cut(title, DISCORD.title), color: MOODS[mood].colour, timestamp: at, ...description }],
  };
}

/** A code block, so that Discord does not format error messages. */
function block(text: string): string {
  const fence = '```';
  return `${fence}\n${cut(text.replaceAll(fence, "'''"), DISCORD.text - 2 * fence.length - 2)}\n${fence}`;
}

/** Slack refuses a longer text in a block. */
const SLACK_TEXT = 3000;

function slackBody({ title, text, mood }: Message): object {
  const heading = `${MOODS[mood].mark} ${title}`;
  const section = (plain: string): object => ({
    type: 'section',
    text: { type: 'plain_text', text: cut(plain, SLACK_TEXT), emoji: false },
  });
  return {
    // For the preview on a phone. Here, `<!channel>` would be a mention.
    text: heading.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
    mrkdwn: false,
    unfurl_links: false,
    blocks: [heading, ...(text ? [text] : [])].map(section),
  };
}

/** ntfy makes an attachment of more than 4096 bytes, and refuses JSON of twice that size. */
const NTFY = { title: 250, bytes: 3500 };

/** ntfy reads JSON only at its root, with the topic in the body. */
function ntfyPost(address: string, { title, text, mood }: Message): Post {
  const url = new URL(address);
  const [, root = '', topic] = /^(.*\/)([^/]+)\/?$/.exec(url.pathname) ?? [];
  url.pathname = root;
  // Without a message, ntfy shows the word 'triggered'.
  const words = text ? { title: cut(title, NTFY.title), message: cutBytes(text, NTFY.bytes) } : { message: title };
  return { url: url.href, body: { topic, ...words, priority: MOODS[mood].priority, tags: [MOODS[mood].tag] } };
}

function cut(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}

function cutBytes(text: string, bytes: number): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytes));
  return read === text.length ? text : `${text.slice(0, read)}…`;
}
