import { ColonnadeError } from '@colonnade/contracts';
import { describeRemovedSetting } from '@colonnade/contracts/handover';
import { fileWatchSettings, readConfig, type Settings } from './config.ts';
import { installDnsFallback } from './dns-fallback.ts';
import { trackInMemoryFileCopies } from './restart/file-copies.ts';
import { registerNeededFiles, watchNeededFiles } from './restart/needed-files.ts';
import { listSettingFiles } from './restart/setting-files.ts';
import { retryStart } from './retry-start.ts';
import { createLogger, LOG_LEVELS, type Logger, type LogLevel, openLogDestination } from './telemetry.ts';
import { startTracing } from './tracing.ts';

const FORCE_EXIT_MS = 10_000;

/** A running service. The fields of `announce`, such as `url`, are added to the `ready` log line. */
export type RunningService = AsyncDisposable & { announce?: Readonly<Record<string, unknown>> };

/**
 * Runs a service process: starts it, logs `ready`, waits for SIGTERM or SIGINT, then disposes of it and exits. The exit
 * code is 0 after a requested stop, 78 (EX_CONFIG) for bad configuration, and 1 otherwise. If shutdown takes more than
 * ten seconds, the process exits anyway.
 */
export async function runService(options: {
  name: string;
  /** The files that these settings name are checked for as long as the service runs. */
  settings?: Settings;
  /** The file descriptor to log to. Defaults to 1, standard output. */
  logFd?: (env: NodeJS.ProcessEnv) => 1 | 2;
  start: (env: NodeJS.ProcessEnv, logger: Logger, stopping: AbortSignal) => Promise<RunningService>;
}): Promise<void> {
  const logger = createLogger({
    service: options.name,
    level: parseLogLevel(process.env.LOG_LEVEL),
    destination: openLogDestination(options.logFd?.(process.env) ?? 1),
  });
  process.on('uncaughtException', (err) => exitWithError(logger, err, 'uncaught exception'));
  process.on('unhandledRejection', (err) => exitWithError(logger, err, 'unhandled rejection'));
  installDnsFallback();
  const removedSetting = describeRemovedSetting(process.env);
  if (removedSetting !== undefined) logger.warn({}, removedSetting);
  try {
    const stopRequested = waitForStopSignal();
    const tracing = await startTracing(options.name, logger);
    const start = (stopping: AbortSignal) => options.start(process.env, logger, stopping);
    const running = await retryStart(start, stopRequested, logger);
    registerNeededFiles(trackInMemoryFileCopies(() => listSettingFiles(options.settings ?? {}, process.env)));
    const fileWatcher = watchNeededFiles(logger, readConfig(fileWatchSettings, process.env).unwatchedPaths);
    if (running !== undefined)
      logger.info({ ...running.announce, pid: process.pid, node: process.version }, 'ready');
    const signal = await stopRequested;
    logger.info({ signal }, 'stopping');
    setTimeout(() => process.exit(1), FORCE_EXIT_MS).unref();
    await fileWatcher[Symbol.asyncDispose]();
    await running?.[Symbol.asyncDispose]();
    await tracing?.[Symbol.asyncDispose]();
    logger.info({}, 'stopped');
    logger.flush();
    process.exitCode = 0;
    setTimeout(() => process.exit(0), 500).unref();
  } catch (error) {
    exitWithError(logger, error, 'cannot start');
  }
}

/** Resolves on SIGTERM or SIGINT, and keeps the process alive until then even if it has no open sockets. */
function waitForStopSignal(): Promise<string> {
  const keepAliveTimer = setInterval(() => {}, 2 ** 30);
  return new Promise((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.once(signal, () => {
        clearInterval(keepAliveTimer);
        resolve(signal);
      });
    }
  });
}

function exitWithError(logger: Logger, error: unknown, message: string): never {
  const misconfigured = error instanceof ColonnadeError && error.code === 'misconfigured';
  logger.fatal({ err: error }, message);
  logger.flush();
  if (misconfigured) process.stderr.write(`${error.message}\n`);
  process.exit(misconfigured ? 78 : 1);
}

function parseLogLevel(text: string | undefined): LogLevel {
  return LOG_LEVELS.find((level) => level === text) ?? 'info';
}
