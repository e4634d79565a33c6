import { runService } from '@colonnade/service-kit';
import { auditSinkSettings, readAuditSinkConfig } from './config.ts';
import { createAuditSink } from './service.ts';

void runService({
  name: 'audit-sink',
  settings: auditSinkSettings,
  // Log to standard error when the audit records use standard output.
  logFd: (env) => (env.AUDIT_LOG_PATH === '-' ? 2 : 1),
  start: async (env, logger) => createAuditSink(readAuditSinkConfig(env), { logger }),
});
