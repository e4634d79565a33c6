import path from 'node:path';
import type { CliStep } from './harness.ts';

const POLICY = path.join(import.meta.dirname, '../../conformance/audit-policy/cloud-policy.yaml');

/** Steps for Kubernetes audit events. They assume that the API server's log has already been imported. */
export const AUDIT_KUBE_STEPS: readonly CliStep[] = [
  {
    command: 'audit import',
    args: (context) => [context.captured.apiServerLog ?? '', '--dry-run'],
    output: /compared +[1-9]\d+\s+missing +0/,
    readOnly: true,
  },
  {
    command: 'audit policy check',
    args: () => [POLICY],
    output: /RULE +LEVEL +MATCHES\s+rules\[0\] +None/,
    readOnly: true,
  },
  {
    command: 'audit policy explain',
    args: () => [POLICY, '--verb', 'get', '--resource', 'secrets'],
    output: /rule +rules\[\d+\]\s+level +Metadata\s+matches +resources: secrets/,
    readOnly: true,
  },
];
