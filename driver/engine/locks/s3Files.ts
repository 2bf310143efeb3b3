import type { CompletedPart, S3Client } from '@aws-sdk/client-s3';
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { answerText, AnswerTooLarge } from '@prox-ops/operations/clients/answerSize';
import { MIB } from '@prox-ops/operations/runtime/sizes';
import { CommandError } from '../../run/exit';
import type { StateLocation } from './location';

/** Milliseconds. The SDK makes three attempts. */
const CONNECT_TIMEOUT = 10_000;
/** Milliseconds without a byte in either direction. A large archive on a slow line may take any time. */
const IDLE_TIMEOUT = 60_000;
/** Bytes. S3 takes 10,000 parts of at least 5 MiB. */
const PART = 8 * MIB;
/** Of one list. A page has up to 1,000 files, and Pulumi adds two to its history with each update. */
const MOST_PAGES = 500;

/** The server has accepted the connection, and then sent nothing. */
export class UnresponsiveBucket extends CommandError {}

/** The files in a bucket, or in a folder of it. */
export class S3Files {
  private client: S3Client | undefined;

  constructor(
    private readonly location: Extract<StateLocation, { kind: 's3' }>,
    private readonly idleTimeout = IDLE_TIMEOUT,
  ) {}

  list(folder: string): Promise<string[]> {
    const { bucket, prefix } = this.location;
    const query = { Bucket: bucket, Prefix: folder === '' ? prefix : `${prefix}${folder}/`, Delimiter: '/' };
    return this.ask(async (client, { paginateListObjectsV2 }) => {
      const paths: string[] = [];
      let pages = 0;
      for await (const { Contents = [] } of paginateListObjectsV2({ client }, query)) {
        if (++pages > MOST_PAGES) throw new AnswerTooLarge(`its list of files has more than ${MOST_PAGES} pages`);
        paths.push(...Contents.flatMap(({ Key }) => Key?.slice(prefix.length) ?? []));
      }
      return paths;
    });
  }

  placeOf(path: string): string {
    return `s3://${this.location.bucket}/${this.location.prefix}${path}`;
  }

  /** @throws NoSuchKey. */
  async *readStream(path: string): AsyncGenerator<Uint8Array> {
    const { Body } = await this.ask((client, s3) => client.send(new s3.GetObjectCommand(this.object(path))));
    try {
      yield* Body as AsyncIterable<Uint8Array>;
    } catch (error) {
      throw this.explained(error);
    }
  }

  async read(path: string): Promise<string | undefined> {
    const { NoSuchKey } = await sdk();
    return answerText(Readable.from(this.readStream(path))).catch((error: unknown) => {
      if (!(error instanceof NoSuchKey)) throw this.explained(error);
      return undefined;
    });
  }

  async write(path: string, content: string | Buffer): Promise<void> {
    const input = { ...this.object(path), ...this.body(content) };
    await this.ask((client, s3) => client.send(new s3.PutObjectCommand(input)));
  }

  /** Holds one part in memory. The file appears only after its last part. */
  async writeStream(path: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const checksum = !this.omitsChecksums() && { ChecksumAlgorithm: 'CRC32' as const };
    const object = this.object(path);
    const Parts: CompletedPart[] = [];
    let UploadId: string | undefined;
    try {
      for await (const part of partsOf(content)) {
        if (UploadId === undefined && part.length < PART) return await this.write(path, part);
        await this.ask(async (client, s3) => {
          UploadId ??= (await client.send(new s3.CreateMultipartUploadCommand({ ...object, ...checksum }))).UploadId;
          const PartNumber = Parts.length + 1;
          const input = { ...object, ...checksum, UploadId, PartNumber, ...this.body(part) };
          const { ETag, ChecksumCRC32 } = await client.send(new s3.UploadPartCommand(input));
          Parts.push({ PartNumber, ETag, ...(checksum && { ChecksumCRC32 }) });
        });
      }
      const input = { ...object, UploadId, MultipartUpload: { Parts } };
      await this.ask((client, s3) => client.send(new s3.CompleteMultipartUploadCommand(input)));
    } catch (error) {
      if (UploadId !== undefined) await this.abort(path, UploadId);
      throw error;
    }
  }

  async remove(path: string): Promise<void> {
    await this.ask((client, s3) => client.send(new s3.DeleteObjectCommand(this.object(path))));
  }

  /** Frees the space of the parts. The failure of the upload matters more than one of this request. */
  private async abort(path: string, UploadId: string): Promise<void> {
    const input = { ...this.object(path), UploadId };
    await this.ask((client, s3) => client.send(new s3.AbortMultipartUploadCommand(input))).catch(() => undefined);
  }

  private object(path: string): { Bucket: string; Key: string } {
    return { Bucket: this.location.bucket, Key: `${this.location.prefix}${path}` };
  }

  /** A bucket with Object Lock refuses a write without any checksum. Every server knows MD5. */
  private body(Body: string | Buffer): { Body: string | Buffer; ContentMD5?: string } {
    return { Body, ...(this.omitsChecksums() && { ContentMD5: createHash('md5').update(Body).digest('base64') }) };
  }

  /** As the Pulumi CLI decides it: some servers other than AWS refuse the CRC32 that the SDK adds by default. */
  private omitsChecksums(): boolean {
    const { requestChecksums = process.env.AWS_REQUEST_CHECKSUM_CALCULATION, endpoint } = this.location;
    return requestChecksums ? isWhenRequired(requestChecksums) : endpoint !== undefined;
  }

  private async ask<T>(request: (client: S3Client, s3: Sdk) => Promise<T>): Promise<T> {
    const s3 = await sdk();
    const { region, endpoint, forcePathStyle, profile, responseChecksums } = this.location;
    this.client ??= new s3.S3Client({
      forcePathStyle,
      streamCollector: async (body: Readable) => Buffer.from(await answerText(body)),
      requestHandler: { connectionTimeout: CONNECT_TIMEOUT, socketTimeout: this.idleTimeout },
      ...(this.omitsChecksums() && { requestChecksumCalculation: 'WHEN_REQUIRED' }),
      ...(isWhenRequired(responseChecksums) && { responseChecksumValidation: 'WHEN_REQUIRED' }),
      ...(region !== undefined && { region }),
      ...(endpoint !== undefined && { endpoint }),
      ...(profile !== undefined && { profile }),
    });
    return request(this.client, s3).catch((error: unknown) => {
      throw this.explained(error);
    });
  }

  /** The SDK gives the name TimeoutError to a broken connection, too. */
  private explained(error: unknown): unknown {
    const { bucket, endpoint } = this.location;
    const server = endpoint === undefined ? 'AWS' : new URL(endpoint).host;
    const what = `The bucket ${bucket} at ${server}`;
    const next = 'Check that server and the network, then run the command again.';
    if (error instanceof AnswerTooLarge)
      return new CommandError(`${what} could not be read: ${error.message}. ${next}`);
    if (!(error instanceof Error) || error.name !== 'TimeoutError' || 'code' in error) return error;
    return error.message.includes('inactivity')
      ? new UnresponsiveBucket(`${what} has not answered for ${this.idleTimeout / 1000} s. ${next}`)
      : new CommandError(`${what} has accepted no connection within ${CONNECT_TIMEOUT / 1000} s. ${next}`);
  }
}

function isWhenRequired(mode: string | undefined): boolean {
  return mode?.toLowerCase() === 'when_required';
}

/** At least one part. Only the last one is smaller than `PART`. */
async function* partsOf(content: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let part = Buffer.allocUnsafe(PART);
  let filled = 0;
  for await (const chunk of content)
    for (let at = 0; at < chunk.length;) {
      if (filled === PART) {
        yield part;
        [part, filled] = [Buffer.allocUnsafe(PART), 0];
      }
      const piece = chunk.subarray(at, at + PART - filled);
      part.set(piece, filled);
      filled += piece.length;
      at += piece.length;
    }
  yield part.subarray(0, filled);
}

type Sdk = typeof import('@aws-sdk/client-s3');

/** Loaded on demand: most commands never read a lock in S3. */
function sdk(): Promise<Sdk> {
  return import('@aws-sdk/client-s3');
}
