import { z } from 'zod';

/** The most versions that an S3 lifecycle rule can keep. */
const MOST_VERSIONS = 100;
/** At least 30 old states can be restored. */
const FEWEST_VERSIONS = 30;

const shape = z.object({
  bucket: z
    .string('expected the name of the bucket')
    // S3's certificate does not match a bucket name with a dot.
    .regex(
      /^(?!xn--)(?!.*-s3alias$)[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/,
      'expected 3 to 63 lower-case letters, digits and hyphens',
    ),
  /** Of each object. S3 deletes an old version only when both this number and `keepDays` are exceeded. */
  keepVersions: wholeNumber(FEWEST_VERSIONS, MOST_VERSIONS).default(MOST_VERSIONS),
  keepDays: wholeNumber(1, 36500).default(90),
  /** Default: S3's own keys. */
  kmsKeyArn: z
    .string()
    .regex(
      /^arn:aws[a-z-]*:kms:[a-z0-9-]+:\d{12}:key\/\S+$/,
      'expected the ARN of a key, arn:aws:kms:REGION:ACCOUNT:key/ID',
    )
    .optional(),
  /** The only users and roles that may read or write a state. Default: everyone whom IAM allows. */
  allowedArns: z
    .string()
    .transform((text) => text.split(',').map((arn) => arn.trim()))
    .refine(
      // A session of a role has another ARN, which S3 never compares.
      (arns) => arns.every((arn) => /^arn:aws[a-z-]*:iam::\d{12}:(root|(user|role)\/\S+)$/.test(arn)),
      'expected ARNs of users or roles with commas between them, like arn:aws:iam::ACCOUNT:role/NAME',
    )
    .optional(),
});

export type BackendConfig = z.infer<typeof shape>;

/** Keys of the stack file, without their namespace. */
export const BACKEND_KEYS = Object.keys(shape.shape) as (keyof BackendConfig)[];

/** Checks the configuration of the backend stack, whose values are all text. @throws Error with all problems. */
export function validateBackend(given: Record<string, string | undefined>): BackendConfig {
  const parsed = shape.safeParse(given);
  if (parsed.success) return parsed.data;
  const lines = parsed.error.issues.map(({ path, message }) => {
    const key = path.map(String).join('.');
    return `  prox-ops-backend:${key}: ${message}, found ${given[key] === undefined ? 'nothing' : `'${given[key]}'`}`;
  });
  const problems = lines.length === 1 ? '1 problem' : `${lines.length} problems`;
  throw new Error(`${problems} in the backend's configuration:\n${lines.join('\n')}`);
}

function wholeNumber(from: number, to: number) {
  const message = `expected a whole number from ${from} to ${to}`;
  return z.string().regex(/^\d+$/, message).transform(Number).pipe(z.number().min(from, message).max(to, message));
}
