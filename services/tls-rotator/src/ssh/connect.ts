import { ColonnadeError } from '@colonnade/contracts';
import {
  Client,
  type ClientCallback,
  type ClientChannel,
  type ConnectConfig,
  type ServerHostKeyAlgorithm,
} from 'ssh2';
import { collect, readSshKey, type Ssh, type SshResult, type SshTarget } from './connection.ts';
import { checkHostKey, hasOnlyAuthority, pinnedTypes } from './known-hosts.ts';
import { connectOpenSsh } from './openssh.ts';

/** SSH_OPEN_ADMINISTRATIVELY_PROHIBITED, from RFC 4254. */
const PROHIBITED = 1;
const CONNECT_MS = 15_000;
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
export async function connectSsh(target: SshTarget): Promise<Ssh> {
  const { host, port, user, knownHosts } = target;
  const where = `${host}:${port}`;
  const types = pinnedTypes(knownHosts, host, port);
  const serverHostKey = types.flatMap((type) => ALGORITHMS[type] ?? []);
  if (hasOnlyAuthority(knownHosts, host, port)) return connectOpenSsh(target);
  if (serverHostKey.length === 0) throw unpinned(target);
  const client = new Client();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let refusal: ColonnadeError | undefined;
  let open = false;
  client.on('ready', () => {
    open = true;
    resolve();
  });
  client.on('close', () => {
    open = false;
    reject(refusal ?? new ColonnadeError('unavailable', `${where}: the connection was closed`));
  });
  client.on('error', (cause: Error & { level?: string }) => reject(refusal ?? sshError(cause, where, user)));
  const config: ConnectConfig = {
    host,
    port,
    username: user,
    privateKey: readSshKey(target.privateKey),
    readyTimeout: CONNECT_MS,
    keepaliveInterval: 5000,
    keepaliveCountMax: 3,
    algorithms: { serverHostKey },
    hostVerifier: (key: Buffer) => {
      const verdict = checkHostKey(knownHosts, { host, port, key });
      if (!verdict.ok) refusal = refused(where, verdict.why);
      return verdict.ok;
    },
  };
  try {
    client.connect(config);
  } catch (cause) {
    throw new ColonnadeError('unprocessable', 'the SSH key cannot be read', { cause });
  }
  await promise;
  // A later error closes the connection, which callers will notice.
  client.on('error', () => {});
  let isProhibited = false;
  return {
    isOpen: () => open,
    refusesForwarding: () => isProhibited,
    run: (command, input, timeoutMs) => runCommand(client, { command, input, timeoutMs, where }),
    forward: (address, to) =>
      forward(client, address, to).catch((error: Error) => {
        isProhibited = (error.cause as { reason?: number } | undefined)?.reason === PROHIBITED;
        throw error;
      }),
    async [Symbol.asyncDispose]() {
      client.end();
      client.destroy();
    },
  };
}

function unpinned({ host, port }: SshTarget): ColonnadeError {
  const option = port === 22 ? '' : `-p ${port} `;
  return new ColonnadeError(
    'forbidden',
    `no host key of ${host} is pinned. Get the key with: ssh-keyscan ${option}${host} (then compare it with ssh-keygen -lf on the node)`,
  );
}

function refused(where: string, why: 'revoked' | 'changed' | 'new'): ColonnadeError {
  const what = { revoked: 'is revoked', changed: 'is not the pinned one', new: 'is not pinned' }[why];
  return new ColonnadeError('forbidden', `the host key of ${where} ${what}`);
}

function sshError(cause: Error & { level?: string }, where: string, user: string): ColonnadeError {
  if (cause.level === 'client-authentication')
    return new ColonnadeError('unauthorized', `${where} does not accept the key for ${user}`, { cause });
  if (/no matching key exchange/iu.test(cause.message)) {
    const fix =
      'add curve25519-sha256 to KexAlgorithms in its sshd_config, because tls-rotator has no post-quantum key exchange';
    return new ColonnadeError('unavailable', `${where} offers no usable key exchange: ${fix}`, { cause });
  }
  if (/no matching.*host key/iu.test(cause.message))
    return new ColonnadeError('forbidden', `${where} has no key of any pinned type`, { cause });
  return new ColonnadeError('unavailable', `${where} cannot be reached by SSH: ${cause.message}`, { cause });
}

type Job = { command: string; input: string; timeoutMs: number; where: string };

function runCommand(client: Client, { command, input, timeoutMs, where }: Job): Promise<SshResult> {
  const { promise, resolve, reject } = Promise.withResolvers<SshResult>();
  const broken = () => reject(new ColonnadeError('unavailable', `${where}: the connection was lost`));
  const timer = setTimeout(() => {
    reject(new ColonnadeError('unavailable', `${where}: the command did not finish within ${timeoutMs} ms`));
    client.destroy();
  }, timeoutMs);
  client.once('close', broken);
  const start = (channel: ClientChannel) => {
    const stdout = collect();
    const stderr = collect();
    channel.on('data', stdout.keep);
    channel.stderr.on('data', stderr.keep);
    // With no exit code, the command was cut off or killed, so its outcome is unknown.
    channel.on('close', (code?: number | null) =>
      typeof code === 'number' ? resolve({ code, stdout: stdout.text(), stderr: stderr.text() }) : broken(),
    );
    channel.on('error', broken);
    channel.end(input);
  };
  openChannel((opened) => client.exec(command, opened), `${where}: could not start a command`, start, reject);
  return promise.finally(() => {
    clearTimeout(timer);
    client.removeListener('close', broken);
  });
}

function forward(client: Client, host: string, port: number): Promise<ClientChannel> {
  const ask = (opened: ClientCallback) => client.forwardOut('127.0.0.1', 0, host, port, opened);
  return new Promise((resolve, reject) => openChannel(ask, 'the node could not connect', resolve, reject));
}

/** On a connection that is closing, ssh2 throws instead of calling back. */
function openChannel(
  ask: (opened: ClientCallback) => void,
  fault: string,
  use: (channel: ClientChannel) => void,
  fail: (error: ColonnadeError) => void,
): void {
  const refuse = (cause: Error) =>
    fail(new ColonnadeError('unavailable', `${fault}: ${cause.message}`, { cause }));
  try {
    ask((cause, channel) => (cause ? refuse(cause) : use(channel)));
  } catch (cause) {
    refuse(cause as Error);
  }
}
