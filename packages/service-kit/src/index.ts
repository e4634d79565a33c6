export {
  busSettings,
  type ConfigOf,
  compatibilitySettings,
  logSettings,
  opsSettings,
  optionalSecretSetting,
  optionalSetting,
  readConfig,
  type Setting,
  type Settings,
  secretSetting,
  setting,
} from './config.ts';
export { acquireFileLock, type FileLock, fileIdentity, type Hold, watchHold } from './file-lock.ts';
export {
  createHealth,
  createOpsServer,
  type Health,
  type OpsAnswer,
  type OpsRoute,
  type OpsServer,
  opsRoutes,
  type Readiness,
} from './health.ts';
export { type Running, runService } from './run-service.ts';
export { pause, shareRun, untilAborted, within } from './scheduling.ts';
export { createSecret, readPrivateFile, readPrivateText, type Secret } from './secret.ts';
export {
  byteCount,
  filePath,
  hostAndPort,
  listOf,
  milliseconds,
  networkAddress,
  oneOf,
  type Parse,
  plainText,
  portNumber,
  positiveNumber,
  seconds,
  trueOrFalse,
  urlOf,
  wholeNumber,
  withRule,
} from './setting-parsers.ts';
export {
  createLogger,
  createMetrics,
  LOG_LEVELS,
  type Logger,
  type LogLevel,
  type Metrics,
  totalOf,
} from './telemetry.ts';
