import type { CertificateTrouble } from '../runtime/read.js';

/** Why Node has refused the certificate of a server. Undefined for any other error. */
export function certificateTrouble(error: unknown): CertificateTrouble | undefined {
  const { code = '', cert } = error as { code?: string; cert?: { subjectaltname?: string } };
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return { of: 'name', name: publicName(cert?.subjectaltname) };
  if (/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(code)) return { of: 'time' };
  return /CERT|^UNABLE_TO_VERIFY/.test(code) ? { of: 'authority' } : undefined;
}

/** The first name of a certificate that has no address, like one from ACME. @param names `DNS:a, IP Address:b` */
export function publicName(names = ''): string | undefined {
  return names.includes('IP Address:') ? undefined : /DNS:([\w.-]+)/.exec(names)?.[1];
}
