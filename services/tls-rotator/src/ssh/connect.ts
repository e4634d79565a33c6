import { ColonnadeError } from '@colonnade/contracts';
import {
  Client,
  type ClientCallback,
  type ClientChannel,
  type ConnectConfig,
  type ServerHostKeyAlgorithm,
} from 'ssh2';
import {
  createOutputCollector,
  normalizeSshKey,
  type SshConnection,
  type SshResult,
  type SshTarget,
} from './connection.ts';
import { checkHostKey, isTrustedOnlyByCa, listPinnedKeyTypes } from './known-hosts.ts';
import { connectOpenSsh } from './openssh.ts';

/** SSH_OPEN_ADMINISTRATIVELY_PROHIBITED, from RFC 4254. */
const PROHIBITED = 1;
const CONNECT_TIMEOUT_MS = 15_000;
/** The signature algorithms for each key type. SHA-1 is deliberately excluded. */
const ALGORITHMS: Readonly<Record<string, readonly ServerHostKeyAlgorithm[]>> = {
  'ssh-ed25519': ['ssh-ed25519'],
  'ecdsa-sha2-nistp256': ['ecdsa-sha2-nistp256'],
  'ecdsa-sha2-nistp384': ['ecdsa-sha2-nistp384'],
  'ecdsa-sha2-nistp521': ['ecdsa-sha2-nistp521'],
  'ssh-rsa': ['rsa-sha2-512', 'rsa-sha2-256'],
};

/**
 * Connects only to a host whose key is pinned. A host that is trusted only through a certificate authority is reached
 * with OpenSSH.
 * @throws ColonnadeError `forbidden` if the host key is not pinned or does not match, `unauthorized` if the node
 * rejects our key, `unprocessable` if our key cannot be read, or `unavailable`
 */
export async function connectSsh(target: SshTarget): Promise<SshConnection> {
  const { host, port, user, knownHosts } = target;
  const endpoint = `${host}:${port}`;
  const types = listPinnedKeyTypes(knownHosts, host, port);
  const serverHostKey = types.flatMap((type) => ALGORITHMS[type] ?? []);
  if (isTrustedOnlyByCa(knownHosts, host, port)) return connectOpenSsh(target);
  if (serverHostKey.length === 0) throw createUnpinnedError(target);
  const client = new Client();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let refusal: ColonnadeError | undefined;
  let isOpen = false;
  client.on('ready', () => {
    isOpen = true;
    resolve();
  });
  client.on('close', () => {
    isOpen = false;
    reject(refusal ?? new ColonnadeError('unavailable', `${endpoint}: the connection was closed`));
  });
  client.on('error', (cause: Error & { level?: string }) =>
    reject(refusal ?? toSshError(cause, endpoint, user)),
  );
  const config: ConnectConfig = {
    host,
    port,
    username: user,
    privateKey: normalizeSshKey(target.privateKey),
    readyTimeout: CONNECT_TIMEOUT_MS,
    keepaliveInterval: 5000,
    keepaliveCountMax: 3,
    algorithms: { serverHostKey },
    hostVerifier: (key: Buffer) => {
      const verdict = checkHostKey(knownHosts, { host, port, key });
      if (!verdict.ok) refusal = createHostKeyError(endpoint, verdict.reason);
      return verdict.ok;
    },
  };
  try {
    client.connect(config);
  } catch (cause) {
    throw new ColonnadeError('unprocessable', 'the SSH key cannot be read', { cause, field: 'privateKey' });
  }
  await promise;
  // A later error closes the connection, which callers will notice.
  client.on('error', () => {});
  let isProhibited = false;
  return {
    isOpen: () => isOpen,
    refusesForwarding: () => isProhibited,
    run: (command, input, timeoutMs) => runCommand(client, { command, input, timeoutMs, endpoint }),
    forward: (address, targetPort) =>
      forward(client, address, targetPort).catch((error: Error) => {
        isProhibited = (error.cause as { reason?: number } | undefined)?.reason === PROHIBITED;
        throw error;
      }),
    async [Symbol.asyncDispose]() {
      client.end();
      client.destroy();
    },
  };
}

function createUnpinnedError({ host, port }: SshTarget): ColonnadeError {
  const option = port === 22 ? '' : `-p ${port} `;
  return new ColonnadeError(
    'forbidden',
    `no host key of ${host} is pinned. Get the key with: ssh-keyscan ${option}${host} (then compare it with ssh-keygen -lf on the node)`,
    { field: 'knownHosts' },
  );
}

function createHostKeyError(endpoint: string, reason: 'revoked' | 'changed' | 'new'): ColonnadeError {
  const problem = { revoked: 'is revoked', changed: 'is not the pinned one', new: 'is not pinned' }[reason];
  return new ColonnadeError('forbidden', `the host key of ${endpoint} ${problem}`, { field: 'knownHosts' });
}

function toSshError(cause: Error & { level?: string }, endpoint: string, user: string): ColonnadeError {
  if (cause.level === 'client-authentication')
    return new ColonnadeError('unauthorized', `${endpoint} does not accept the key for ${user}`, { cause });
  if (/no matching key exchange/iu.test(cause.message)) {
    const fix = 'add mlkem768x25519-sha256 or curve25519-sha256 to KexAlgorithms in its sshd_config';
    return new ColonnadeError('unavailable', `${endpoint} offers no usable key exchange: ${fix}`, { cause });
  }
  if (/no matching.*host key/iu.test(cause.message))
    return new ColonnadeError('forbidden', `${endpoint} has no key of any pinned type`, {
      cause,
      field: 'knownHosts',
    });
  return new ColonnadeError('unavailable', `${endpoint} cannot be reached by SSH: ${cause.message}`, {
    cause,
  });
}

type CommandOptions = { command: string; input: string; timeoutMs: number; endpoint: string };

function runCommand(
  client: Client,
  { command, input, timeoutMs, endpoint }: CommandOptions,
): Promise<SshResult> {
  const { promise, resolve, reject } = Promise.withResolvers<SshResult>();
  const onConnectionLost = () =>
    reject(new ColonnadeError('unavailable', `${endpoint}: the connection was lost`));
  const timer = setTimeout(() => {
    reject(
      new ColonnadeError('unavailable', `${endpoint}: the command did not finish within ${timeoutMs} ms`),
    );
    client.destroy();
  }, timeoutMs);
  client.once('close', onConnectionLost);
  const start = (channel: ClientChannel) => {
    const stdout = createOutputCollector();
    const stderr = createOutputCollector();
    channel.on('data', stdout.append);
    channel.stderr.on('data', stderr.append);
    // With no exit code, the command was cut off or killed, so its outcome is unknown.
    channel.on('close', (code?: number | null) =>
      typeof code === 'number'
        ? resolve({ code, stdout: stdout.text(), stderr: stderr.text() })
        : onConnectionLost(),
    );
    channel.on('error', onConnectionLost);
    channel.end(input);
  };
  openChannel(
    (onOpen) => client.exec(command, onOpen),
    `${endpoint}: could not start a command`,
    start,
    reject,
  );
  return promise.finally(() => {
    clearTimeout(timer);
    client.removeListener('close', onConnectionLost);
  });
}

function forward(client: Client, host: string, port: number): Promise<ClientChannel> {
  const requestChannel = (onOpen: ClientCallback) => client.forwardOut('127.0.0.1', 0, host, port, onOpen);
  return new Promise((resolve, reject) =>
    openChannel(requestChannel, 'the node could not connect', resolve, reject),
  );
}

/** On a connection that is closing, ssh2 throws instead of calling back. */
function openChannel(
  requestChannel: (onOpen: ClientCallback) => void,
  errorPrefix: string,
  onChannel: (channel: ClientChannel) => void,
  onError: (error: ColonnadeError) => void,
): void {
  const fail = (cause: Error) =>
    onError(new ColonnadeError('unavailable', `${errorPrefix}: ${cause.message}`, { cause }));
  try {
    requestChannel((cause, channel) => (cause ? fail(cause) : onChannel(channel)));
  } catch (cause) {
    fail(cause as Error);
  }
}
