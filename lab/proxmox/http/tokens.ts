import { createHash, timingSafeEqual } from 'node:crypto';
import { PveError } from '../errors.js';

/** The cluster's API tokens, each USER@REALM!ID=UUID. */
export class Tokens {
  private readonly secrets = new Map<string, Buffer>();

  /** @throws Error when it has another form; the message never contains the token. */
  add(token: string): void {
    const match = TOKEN.exec(token);
    if (!match) throw new Error('Proxmox API token: expected USER@REALM!ID=UUID, found another form');
    this.secrets.set(match[1]!, digest(match[2]!));
  }

  /** @param id USER@REALM!ID */
  remove(id: string): void {
    this.secrets.delete(id);
  }

  /** The caller's token id. @throws PveError 401. */
  authenticate(header: string | undefined): string {
    const given = /^PVEAPIToken[= ](.+)$/.exec(header ?? '')?.[1];
    if (given === undefined) throw new PveError(401, 'No ticket');
    const match = TOKEN.exec(given);
    if (!match) throw new PveError(401, 'no tokenid specified');
    const [, id, secret] = match as unknown as [string, string, string];
    const known = this.secrets.get(id);
    // Proxmox answers the same for an unknown user, an unknown token and a wrong secret.
    if (!known || !timingSafeEqual(known, digest(secret))) throw new PveError(401, 'Authentication failed!');
    return id;
  }
}

const TOKEN = /^([^@\s]+@[^!\s]+![^=\s]+)=(\S+)$/;

/** Digests have equal length, which timingSafeEqual requires. */
function digest(secret: string): Buffer {
  return createHash('sha256').update(secret).digest();
}
