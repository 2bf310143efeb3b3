import { z } from 'zod';
import { form, text, whole } from './scalars';

export const backup = z
  .strictObject({
    destination: form(/^(s3:\/\/[\w.-]+([/?].*)?|(?!\w+:\/\/)\S.*)$/, 'a folder, or s3://BUCKET/FOLDER')
      .optional()
      .describe('Folder for the archives, or `s3://BUCKET/FOLDER`. If it is set, each rollout saves one first.'),
    recipients: z
      .array(form(/^age1[a-z0-9]{58,}$/, 'a public key of age (age1...)'))
      .default([])
      .describe('Public keys of age to encrypt for. Without any, the secret prox-ops:backupPassphrase is used.'),
    keep: whole(2).default(30).describe('How many archives of this cluster stay in the destination.'),
    include: z.array(text).default([]).describe('Further files and folders to save, as paths from the stack file.'),
  })
  .describe('The encrypted archives of `prox-ops backup`.');
