import type { CliStep } from '@colonnade/test-support/cli/harness';

/** Steps that query tls-rotator. They need one working IngressTLS and one paused one. */
export const TLS_STEPS: readonly CliStep[] = [
  {
    command: 'tls status',
    args: () => [],
    output: /NAME +READY[\s\S]*common +True +Rotated[\s\S]*held +False +Paused/,
    readOnly: true,
    code: 8,
  },
  {
    command: 'tls status',
    args: () => ['common'],
    output:
      /source +ingress\/ingress-tls[\s\S]*Ready +True since [\s\S]*secrets +1 unchanged[\s\S]*shop\.test +- +127\.0\.0\.1 +[0-9a-f]{12} +the source/,
    readOnly: true,
  },
  {
    command: 'tls plan',
    args: () => ['common'],
    output: /nothing would be changed/,
    readOnly: true,
  },
  {
    command: 'tls plan',
    args: () => ['held'],
    output: /1 +secret +bare +create +it does not exist[\s\S]*2 +secret +other +update[\s\S]*blocked: Paused/,
    readOnly: true,
    code: 8,
  },
];
