export {
  busSettings,
  fileWatchSettings,
  type InferConfig,
  logSettings,
  opsServerSettings,
  optionalSecretSetting,
  optionalSetting,
  readConfig,
  rehearsalSettings,
  type Setting,
  type Settings,
  secretSetting,
  setting,
} from './config.ts';
export {
  acquireFileLock,
  type FileLock,
  getFileIdentity,
  type LockMonitor,
  monitorLock,
} from './file-lock.ts';
export {
  createOpsRoutes,
  createOpsServer,
  createReadinessTracker,
  type OpsResponse,
  type OpsRoute,
  type OpsServer,
  type Readiness,
  type ReadinessTracker,
} from './health.ts';
export { type RunningService, runService } from './run-service.ts';
export { coalesceCalls, pause, waitForAbort, withTimeout } from './scheduling.ts';
export { createSecret, readPrivateFile, readPrivateText, type Secret } from './secret.ts';
export {
  byteCount,
  commaSeparated,
  filePath,
  hostAndPort,
  milliseconds,
  networkAddress,
  oneOf,
  plainText,
  portNumber,
  positiveNumber,
  type SettingParser,
  seconds,
  trueOrFalse,
  urlWithProtocol,
  wholeNumber,
  withValidation,
} from './setting-parsers.ts';
export {
  createLogger,
  createMetrics,
  LOG_LEVELS,
  type Logger,
  type LogLevel,
  type Metrics,
  sumCounter,
} from './telemetry.ts';
