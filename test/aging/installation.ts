import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createApiClient, startStack } from '@colonnade/embedded';
import { runAsOnTerminal } from '@colonnade/test-support/cli/in-process';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

export const DAY_MS = 86_400_000;
export const LONG_WAIT = { limitMs: 90_000 };
/** The services look for a new date four times a second. */
const CLOCK_POLL_MS = 300;

/** The limits are scaled down with the fleet, so that it reaches them within the first year. */
const SETTINGS = {
  MINIONS_PER_MASTER: '30',
  AUDIT_LOG_MAXSIZE: '1',
  AUDIT_LOG_MAXBACKUP: '1',
  KMS_KEY_MAX_AGE_S: String(180 * 86_400),
  HISTORY_KEEP_DAYS: '180',
  TASKS_KEEP_DAYS: '30',
  TOKENS_KEEP_DAYS: '30',
  PENDING_MINIONS_KEEP_DAYS: '30',
  REQUEST_BUDGET_MS: '30000',
  GENERATION_DEBOUNCE_MS: '300',
};

export type AgingInstallation = Awaited<ReturnType<typeof startInstallation>>;
export type InstallationOptions = { env?: Record<string, string> };

/** Starts an installation on a clock of its own. It keeps its ports across restarts. */
export async function startInstallation(
  resources: AsyncDisposableStack,
  { env: extraEnv }: InstallationOptions,
) {
  const { path: dir } = resources.use(await tempDir('aging'));
  const host = resources.use(await createFaultyHost(dir, {}));
  const env: Record<string, string> = { ...host.env, ...SETTINGS, ...extraEnv };
  const redisUsers = new Map<string, string>();
  const launch = () =>
    startStack({ dir: path.join(dir, 'data'), report() {}, exchangePort: 0, env, redisUsers });
  // An empty folder leaves out the hook that asks for refreshes, because no Salt master is there to follow them.
  await mkdir(path.join(dir, 'data', 'hooks.d', 'policy-generation-finished'), { recursive: true });
  let stack = await launch();
  resources.defer(() => stack[Symbol.asyncDispose]());
  const admin = { token: stack.secrets.adminToken, url: stack.api.url };
  return {
    admin,
    env,
    redisUsers,
    stack: () => stack,
    nowMs: host.nowMs,
    day: () => Math.round((host.nowMs() - Date.now()) / DAY_MS),
    async passTime(ms: number): Promise<void> {
      const api = createApiClient(admin.url, admin.token);
      await waitFor('the generations to end', () => areGenerationsIdle(api), LONG_WAIT);
      await host.advanceTime(ms);
      await sleep(CLOCK_POLL_MS);
    },
    async restart(offMs = 0): Promise<void> {
      await stack[Symbol.asyncDispose]();
      await host.advanceTime(offMs);
      stack = await launch();
    },
    /** Runs a command as the admin, who confirms whatever it asks. */
    async run(line: string): Promise<string> {
      const cliEnv = { HOME: dir, COLONNADE_URL: admin.url, COLONNADE_TOKEN: admin.token };
      const { code, output } = await runAsOnTerminal(line.split(' '), {
        env: cliEnv,
        cwd: dir,
        typed: 'yes\n',
      });
      assert.equal(code, 0, `${line}: ${output}`);
      return output;
    },
  };
}
