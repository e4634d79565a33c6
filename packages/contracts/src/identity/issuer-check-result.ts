import { z } from 'zod';

/** The result of one process's last check of a sign-in issuer. `fault` is null if the issuer works. */
export const zIssuerCheckResult = z.strictObject({
  issuer: z.string(),
  service: z.string(),
  host: z.string(),
  fault: z.string().nullable(),
});
export type IssuerCheckResult = z.infer<typeof zIssuerCheckResult>;

/** The advice that `health`, `doctor` and `deploy apply` give when an issuer cannot be used. */
export const UNUSABLE_ISSUER_ADVICE =
  'Check its address in sign_in, and that pillar-api and crypto-kms can reach it (docs/security/sign-in.md#reach-the-issuer).';

/** Lists each distinct fault after the processes that see it. */
export function describeIssuerFailures(failing: readonly IssuerCheckResult[]): string {
  const descriptions = Array.from(
    Map.groupBy(failing, ({ fault }) => fault),
    ([failure, states]) => {
      const processes = new Set(states.map(({ service, host }) => `${service} on ${host}`));
      return `${[...processes].sort().join(', ')}: ${failure}`;
    },
  );
  return descriptions.sort().join('; ');
}
