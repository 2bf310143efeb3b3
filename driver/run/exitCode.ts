/** Scripts depend on these numbers. */
export const ExitCode = {
  ok: 0,
  error: 1,
  blocked: 2,
  restored: 3,
  outOfService: 4,
  held: 5,
  handedOver: 6,
  pending: 7,
  interrupted: 130,
} as const;

export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];
