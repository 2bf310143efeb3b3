import type { StackConfig } from '../schema';

/** How to find the LINSTOR controller: by its URL if set, else by namespace and selector. */
export function linstorAccess({
  url,
  namespace,
  controllerSelector: selector,
  clientSecret,
}: NonNullable<StackConfig['linstor']>): {
  namespace: string;
  selector: string;
  url?: string;
  clientSecret?: string;
} {
  return {
    namespace,
    selector,
    ...(url !== undefined && { url }),
    ...(clientSecret !== undefined && { clientSecret }),
  };
}
