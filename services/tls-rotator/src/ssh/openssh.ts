import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Duplex } from 'node:stream';
import { ColonnadeError } from '@colonnade/contracts';
import {
  createOutputCollector,
  joinHostPort,
  normalizeSshKey,
  type SshConnection,
  type SshResult,
  type SshTarget,
} from './connection.ts';
import { formatKnownHosts } from './known-hosts.ts';

const CONNECT_TIMEOUT_MS = 15_000;
/** The exit code that `ssh` uses for its own errors. */
const SSH_ERROR_EXIT_CODE = 255;
/** Accept only host certificates, because only their authority is pinned. */
const ALGORITHMS = [
  'ssh-ed25519',
  ...['256', '384', '521'].map((bits) => `ecdsa-sha2-nistp${bits}`),
  ...['512', '256'].map((bits) => `rsa-sha2-${bits}`),
].map((name) => `${name}-cert-v01@openssh.com`);
const OPTIONS = {
  BatchMode: 'yes',
  StrictHostKeyChecking: 'yes',
  UserKnownHostsFile: 'known_hosts',
  GlobalKnownHostsFile: '/dev/null',
  UpdateHostKeys: 'no',
  HostKeyAlgorithms: ALGORITHMS.join(','),
  IdentitiesOnly: 'yes',
  IdentityAgent: 'none',
  PreferredAuthentications: 'publickey',
  ConnectTimeout: String(CONNECT_TIMEOUT_MS / 1000),
  ServerAliveInterval: '5',
  ServerAliveCountMax: '3',
  EscapeChar: 'none',
  LogLevel: 'INFO',
};

/**
 * Connects with OpenSSH's `ssh` to a host that is trusted only through `@cert-authority`, which no SSH library for
 * Node.js supports. A master process holds the connection, and later processes share it. The key and known_hosts stay
 * on disk only until the master has logged in. The user's configuration, agent and known hosts are never used.
 * @param program the OpenSSH client
 * @throws ColonnadeError as for `connectSsh`, and `forbidden` if OpenSSH is not installed
 */
export async function connectOpenSsh(target: SshTarget, program = 'ssh'): Promise<SshConnection> {
  const { host, port } = target;
  const endpoint = `${host}:${port}`;
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-ssh-'));
  const cleanUp = () => rm(dir, { recursive: true, force: true });
  const start = (args: readonly string[]) => startSsh(program, dir, target, args);
  try {
    await writeFiles(dir, target);
    // The master exits whenever this process does, because its input pipe closes.
    const master = start(['-M', '-i', 'key', host, 'cat']);
    const exited = new Promise((resolve) => master.once('close', resolve)).then(cleanUp);
    await waitForLogin(master, endpoint, target);
    await Promise.all(['key', 'known_hosts'].map((name) => rm(path.join(dir, name), { force: true })));
    // These commands must use the master's connection, and never open a new one.
    const startViaMaster = (args: readonly string[]) => start(['-o', 'ProxyCommand=false', ...args]);
    let isProhibited = false;
    master.stderr.on('data', (chunk: Buffer) => {
      isProhibited ||= chunk.includes('administratively prohibited');
    });
    return {
      refusesForwarding: () => isProhibited,
      isOpen: () => master.exitCode === null && master.signalCode === null,
      run: (command, input, timeoutMs) =>
        runChild(startViaMaster([host, command]), {
          input,
          timeoutMs,
          endpoint,
          onTimeout: () => master.kill(),
        }),
      async forward(address, targetPort) {
        const child = startViaMaster(['-W', joinHostPort(address, targetPort), host]);
        // @ts-expect-error Node.js accepts a pair of its own streams, but its types list only web streams.
        const stream = Duplex.from({ readable: child.stdout, writable: child.stdin });
        stream.on('close', () => child.kill());
        return stream;
      },
      async [Symbol.asyncDispose]() {
        master.kill();
        await exited;
      },
    };
  } catch (error) {
    await cleanUp();
    throw error;
  }
}

function startSsh(
  program: string,
  dir: string,
  { user, port }: SshTarget,
  args: readonly string[],
): ChildProcessWithoutNullStreams {
  const options = Object.entries(OPTIONS).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  const allArgs = ['-F', 'none', ...options, '-S', 'control', '-T', '-l', user, '-p', String(port), ...args];
  const env = { PATH: process.env.PATH ?? '', HOME: dir, LC_ALL: 'C' };
  const child = spawn(program, allArgs, { cwd: dir, env });
  // Callers notice when the process exits, so spawn and pipe errors can be ignored.
  child.on('error', () => {});
  for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.on('error', () => {});
  return child;
}

async function writeFiles(dir: string, { privateKey, knownHosts }: SshTarget): Promise<void> {
  await chmod(dir, 0o700);
  const files = { key: normalizeSshKey(privateKey), known_hosts: formatKnownHosts(knownHosts) };
  for (const [name, text] of Object.entries(files))
    await writeFile(path.join(dir, name), text, { mode: 0o600, flag: 'wx' });
}

/** Waits until the login succeeds, which is when the node echoes our input. */
async function waitForLogin(
  master: ChildProcessWithoutNullStreams,
  endpoint: string,
  { host, user }: SshTarget,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const stderr = createOutputCollector();
  master.stderr.on('data', stderr.append);
  master.stdout.once('data', () => resolve());
  master.on('close', () => reject(classifyLoginFailure(stderr.text(), endpoint, user)));
  master.on('error', (cause) => reject(createMissingSshError(host, cause)));
  const timer = setTimeout(() => {
    reject(
      new ColonnadeError('unavailable', `${endpoint} cannot be reached by SSH: the connection timed out`),
    );
  }, CONNECT_TIMEOUT_MS);
  master.stdin.write('entered\n');
  try {
    await promise;
  } catch (error) {
    master.kill();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

function createMissingSshError(host: string, cause: unknown): ColonnadeError {
  const message = `${host} is pinned only through the authority of its host certificate (@cert-authority). That needs OpenSSH, but ssh was not found. Install it, or pin the node's plain key too`;
  return new ColonnadeError('forbidden', message, { cause, field: 'knownHosts' });
}

/** Classifies a failure by `ssh`'s error text, which is all that it provides. Unrecognized text is passed through. */
function classifyLoginFailure(stderr: string, endpoint: string, user: string): ColonnadeError {
  // Skip the banners of `@` signs that surround warnings.
  const lines = stderr.split(/\r?\n/u).filter((line) => line.trim() !== '' && !line.startsWith('@'));
  const firstLine = (lines[0] ?? 'ssh gave no reason').slice(0, 300);
  if (/^Load key/mu.test(stderr))
    return new ColonnadeError('unprocessable', 'the SSH key cannot be read', { field: 'privateKey' });
  if (/Permission denied/u.test(stderr))
    return new ColonnadeError('unauthorized', `${endpoint} does not accept the key for ${user}`);
  if (/host key|certificate/iu.test(stderr))
    return new ColonnadeError('forbidden', `the host certificate of ${endpoint} is refused: ${firstLine}`, {
      field: 'knownHosts',
    });
  if (/No user exists/u.test(stderr))
    return new ColonnadeError('forbidden', `ssh cannot run here: ${firstLine} (in /etc/passwd)`);
  return new ColonnadeError('unavailable', `${endpoint} cannot be reached by SSH: ${firstLine}`);
}

type RunOptions = { input: string; timeoutMs: number; endpoint: string; onTimeout: () => void };

async function runChild(
  child: ChildProcessWithoutNullStreams,
  { input, timeoutMs, endpoint, onTimeout }: RunOptions,
): Promise<SshResult> {
  const stdout = createOutputCollector();
  const stderr = createOutputCollector();
  child.stdout.on('data', stdout.append);
  child.stderr.on('data', stderr.append);
  let hasTimedOut = false;
  const timer = setTimeout(() => {
    hasTimedOut = true;
    child.kill();
    onTimeout();
  }, timeoutMs);
  child.stdin.end(input);
  const { promise, resolve } = Promise.withResolvers<number | null>();
  child.on('close', resolve);
  const code = await promise;
  clearTimeout(timer);
  if (hasTimedOut)
    throw new ColonnadeError('unavailable', `${endpoint}: the command did not finish within ${timeoutMs} ms`);
  // Without an exit code, the outcome is unknown. A negative code means that `ssh` never started.
  if (code === null || code < 0 || code === SSH_ERROR_EXIT_CODE)
    throw new ColonnadeError('unavailable', `${endpoint}: the connection was lost`);
  return { code, stdout: stdout.text(), stderr: stderr.text() };
}
