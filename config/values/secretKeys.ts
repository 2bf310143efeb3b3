/** Keys of the stack file that hold a secret, written by `prox-ops secrets set`, with their descriptions. */
export const SECRET_KEYS = {
  proxmoxToken: 'API token of Proxmox, USER@REALM!ID=UUID.',
  gitopsKey: 'Token or private deploy key that may read the repository in prox-ops:gitops.',
  backupPassphrase: 'Passphrase of the archives of `prox-ops backup`. Keep it in another place, too.',
  discordWebhook: 'URL of a Discord webhook for the messages of a run.',
  slackWebhook: 'URL of an incoming webhook of Slack for the messages of a run.',
  ntfyTopic: 'URL of a topic of ntfy for the messages of a run, with its login if it needs one.',
  webhook: 'URL that receives the messages of a run as JSON.',
  alertmanagerLogin: 'USER:PASSWORD or a bearer token for the Alertmanager of `rollout.silences`.',
} as const;

/** Proxmox generates the secret, a UUID. */
export const PROXMOX_TOKEN = /^[^@!=\s]+@[^@!=\s]+![^@!=\s]+=[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/;

/** A Proxmox token without what is copied with it: quotes, the name of its header or variable. Other text is not changed. */
export function pastedToken(pasted: string): string {
  const token = pasted
    .trim()
    .replace(/^(export\s+)?PROXMOX_VE_API_TOKEN=/, '')
    .replace(/^(["'])(.*)\1$/, '$2')
    .replace(/^(Authorization:\s*)?PVEAPIToken[= ]/i, '')
    .replace(/[\s=]+/, '=');
  return PROXMOX_TOKEN.test(token) ? token : pasted;
}
