import { unescape } from 'node:querystring';
import { backendFolder } from '../../../config/run/state/folder';

/** Where a backend keeps the state, and the Pulumi CLI its locks. */
export type StateLocation =
  | { kind: 'file'; directory: string }
  | {
      kind: 's3';
      bucket: string;
      /** Folder in the bucket, with a slash at the end. Empty: the bucket itself. */
      prefix: string;
      region?: string;
      endpoint?: string;
      forcePathStyle: boolean;
      profile?: string;
      /** when_required or when_supported. */
      requestChecksums?: string;
      responseChecksums?: string;
    };

/**
 * Parses a backend URL as the Pulumi CLI does.
 * @param cwd the directory that `file://.` is relative to.
 * @returns undefined for a backend that is neither files nor S3.
 */
export function stateLocation(url: string, cwd: string): StateLocation | undefined {
  const directory = backendFolder(url, cwd);
  if (directory !== undefined) return { kind: 'file', directory };
  if (url.startsWith('s3://')) return bucketOf(new URL(url));
  return undefined;
}

function bucketOf({ hostname, pathname, searchParams }: URL): StateLocation {
  const folder = unescape(pathname).replaceAll(/^\/+|\/+$/g, '');
  const region = searchParams.get('region');
  const profile = searchParams.get('profile');
  const endpoint = searchParams.get('endpoint');
  const requestChecksums = searchParams.get('request_checksum_calculation');
  const responseChecksums = searchParams.get('response_checksum_validation');
  const plain = isOn(searchParams, 'disableSSL', 'disable_https');
  return {
    kind: 's3',
    bucket: hostname,
    prefix: folder === '' ? '' : `${folder}/`,
    forcePathStyle: isOn(searchParams, 's3ForcePathStyle', 'use_path_style'),
    ...(region !== null && { region }),
    ...(profile !== null && { profile }),
    ...(requestChecksums && { requestChecksums }),
    ...(responseChecksums && { responseChecksums }),
    ...(endpoint !== null && {
      endpoint: endpoint.includes('://') ? endpoint : `${plain ? 'http' : 'https'}://${endpoint}`,
    }),
  };
}

/** Older releases of the CLI have another name for the same parameter. */
function isOn(parameters: URLSearchParams, ...names: string[]): boolean {
  return names.some((name) => ['1', 't', 'true'].includes((parameters.get(name) ?? '').toLowerCase()));
}
