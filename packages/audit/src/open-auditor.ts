import type { Bus } from '@colonnade/bus';
import type { BusUser } from '@colonnade/contracts';
import {
  filePath,
  type Logger,
  type Metrics,
  oneOf,
  optionalSetting,
  setting,
  trueOrFalse,
} from '@colonnade/service-kit';
import { type AuditRecorder, createAuditor } from './event/auditor.ts';
import { type AuditTelemetry, createAuditTelemetry } from './event/telemetry.ts';
import { AUDIT_MODES } from './http/record.ts';
import { openReloadingPolicy } from './policy/source.ts';

/** The settings of every service that writes audit records. */
export const auditPolicySettings = {
  auditPolicyFile: optionalSetting('AUDIT_POLICY_FILE', filePath, {
    help: 'Audit policy file (`audit.k8s.io/v1`), reloaded when it changes. Unset: `Metadata` for everything',
  }),
  auditStrictPolicy: setting('AUDIT_STRICT_POLICY', trueOrFalse, {
    default: 'false',
    help: 'Reject a policy with unknown or duplicate fields instead of logging a warning',
  }),
};

/** The policy settings, plus those for services that serve HTTP. */
export const auditSettings = {
  ...auditPolicySettings,
  auditMode: optionalSetting('AUDIT_MODE', oneOf(AUDIT_MODES), {
    help: 'How reads and denials wait for their audit records: `blocking-strict`, `blocking` or `batch`. Unset: `batch` for reads, `blocking-strict` for denials. Changes always wait',
  }),
};

export type OpenAuditorOptions = {
  bus: Pick<Bus, 'publishDurable' | 'isConnected'>;
  service: BusUser;
  config: { auditPolicyFile: string | undefined; auditStrictPolicy: boolean };
  logger: Logger;
  metrics: Metrics;
};

/** A service's auditor, set up with its name, its policy file and the shared metrics. */
export type AuditorHandle = AsyncDisposable & { auditor: AuditRecorder; auditTelemetry: AuditTelemetry };

/** @throws ColonnadeError `misconfigured` if the policy file is missing or invalid */
export function openAuditor(options: OpenAuditorOptions): AuditorHandle {
  const { bus, service, config, logger, metrics } = options;
  const auditTelemetry = createAuditTelemetry(logger, metrics);
  const policy = openReloadingPolicy({
    file: config.auditPolicyFile,
    strict: config.auditStrictPolicy,
    telemetry: auditTelemetry,
    flows: metrics,
  });
  return {
    auditor: createAuditor({ bus, service, policy, telemetry: auditTelemetry }),
    auditTelemetry,
    [Symbol.asyncDispose]: () => policy[Symbol.asyncDispose](),
  };
}
