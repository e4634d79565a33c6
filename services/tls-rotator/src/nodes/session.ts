import { readFileSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts';
import { NO_FILE, type NodeFacts, type NodeProcess, parseJournal } from '../rules/node-facts.ts';
import { caFileOf, type OidcSpec } from '../spec.ts';
import { connectSsh } from '../ssh/connect.ts';
import type { Ssh, SshTarget } from '../ssh/connection.ts';
import { type ApiServerState, inspectApiServer, loadedConfig, type ReadyProbe } from './api-server.ts';

/** Paths on a node, which are passed to the helper script as arguments. */
type NodePaths = { manifest: string; ca: string; key: string | undefined };

const HELPER = readFileSync(new URL('./helper.sh', import.meta.url), 'utf8');
/** The login shell may print something first, from `.bashrc` for example. The helper's output follows this line. */
const OUTPUT_BEGINS = 'colonnade-output-begins\n';
const STEP_MS = 30_000;

type Verb =
  | 'look'
  | 'read-ca'
  | 'read-manifest'
  | 'read-previous'
  | 'begin'
  | 'write'
  | 'write-previous'
  | 'write-key'
  | 'arm'
  | 'note'
  | 'park'
  | 'unpark'
  | 'discard-parked'
  | 'finish';

/**
 * Runs one verb of the helper script on a node, as root.
 * @returns the script's output
 * @throws ColonnadeError `unavailable` if the connection fails, or `unprocessable` with the error output if the script
 * or sudo fails
 */
async function runHelper(
  ssh: Ssh,
  paths: NodePaths,
  {
    verb,
    args = [],
    input = '',
    user,
  }: { verb: Verb; args?: readonly string[]; input?: string; user: string },
): Promise<string> {
  const words = [
    '/bin/sh',
    '-c',
    `echo ${OUTPUT_BEGINS}${HELPER}`,
    'colonnade',
    verb,
    paths.manifest,
    paths.ca,
    paths.key ?? '-',
    ...args,
  ];
  const command = [...(user === 'root' ? [] : ['sudo', '-n', '--']), ...words].map(quote).join(' ');
  const { code, stdout, stderr } = await ssh.run(command, input, STEP_MS);
  const begins = stdout.indexOf(OUTPUT_BEGINS);
  if (code === 0 && begins >= 0) return stdout.slice(begins + OUTPUT_BEGINS.length);
  // With a forced SSH command, the helper never runs and the explanation may be on stdout.
  const said = (begins < 0 ? stdout + stderr : stderr).trim().split('\n').at(-1)?.slice(0, 300) ?? '';
  throw new ColonnadeError(
    'unprocessable',
    `the step "${verb}" ended with exit code ${code}${said === '' ? '' : `: ${said}`}`,
  );
}

/** Quotes a string as a single POSIX shell word. */
export function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

/**
 * @throws ColonnadeError `unprocessable` if the age is invalid, because every decision about a node depends on these
 * ages
 */
function readAge(text: string): number {
  if (/^-?\d{1,13}$/u.test(text)) return Number(text);
  throw new ColonnadeError(
    'unprocessable',
    'the node reported an impossible age: check its clock and its date and stat commands',
  );
}

/**
 * Parses the output of the helper's `look` verb.
 * @throws ColonnadeError `unprocessable` if the output is incomplete
 */
export function parseLook(text: string): NodeFacts {
  const lines = text.trimEnd().split('\n');
  if (lines.pop() !== 'end')
    throw new ColonnadeError('unprocessable', 'the node was inspected, but its output is incomplete');
  let ca: NodeFacts['ca'];
  let keyHash: string | undefined;
  let manifest: NodeFacts['manifest'] | undefined;
  let journal: NodeFacts['journal'];
  let armed = false;
  const processes: NodeProcess[] = [];
  for (const line of lines) {
    const [word, first = '', second = ''] = line.split(' ');
    if (word === 'ca') ca = { hash: first, ageMs: readAge(second) };
    else if (word === 'key') keyHash = first;
    else if (word === 'manifest')
      manifest = { where: first as NodeFacts['manifest']['where'], ageMs: readAge(second) };
    else if (word === 'process') processes.push({ id: first, ageMs: readAge(second) });
    else if (word === 'armed') armed = true;
    else if (word === 'journal') journal = parseJournal(Buffer.from(first, 'base64').toString('utf8'));
  }
  if (manifest === undefined)
    throw new ColonnadeError('unprocessable', 'the node was inspected, but its output is incomplete');
  return {
    ca,
    keyHash,
    manifest,
    processes,
    armed,
    journal,
    ...(lines.includes('no-timer') ? { lacksTimer: true } : {}),
  };
}

export type NodeAddress = { name: string; address: string };

/** The connection details for the nodes of one IngressTLS during one pass. */
export type Access = {
  ssh: Omit<SshTarget, 'host'>;
  paths: NodePaths;
  probe: ReadyProbe;
};

/** A session with one node. It keeps its SSH connection open, and reconnects when needed. */
export type NodeSession = AsyncDisposable & {
  node: NodeAddress;
  /** @throws ColonnadeError from `connectSsh` and `runHelper` */
  look(access: Access): Promise<NodeFacts>;
  readCa(access: Access): Promise<string>;
  /** Returns an empty string if the manifest is not in its folder. */
  readManifest(access: Access): Promise<string>;
  /** Reads the backup of the original file, which is stored next to the journal. */
  readPrevious(access: Access): Promise<string>;
  inspect(access: Access): Promise<ApiServerState>;
  ready(access: Access): Promise<boolean>;
  /** Returns the SHA-256 of the API server's loaded authentication configuration, or undefined if it reports none. */
  loaded(access: Access): Promise<string | undefined>;
  run(access: Access, step: { verb: Verb; args?: readonly string[]; input?: string }): Promise<void>;
};

export function pathsOf(oidc: OidcSpec): NodePaths {
  const { restart, writeKey } = oidc;
  return {
    manifest: restart.manifestPath,
    ca: caFileOf(oidc),
    key: writeKey.enabled ? writeKey.path : undefined,
  };
}

export function createNodeSession(node: NodeAddress): NodeSession {
  let ssh: Ssh | undefined;
  let sign = '';
  const connected = async (access: Access): Promise<Ssh> => {
    // Reconnect if the key or the pinned host keys have changed, or if forwarding was refused, because a fixed
    // sshd_config applies only to new connections.
    const now = JSON.stringify(access.ssh);
    if (ssh?.isOpen() && sign === now && !ssh.refusesForwarding()) return ssh;
    await ssh?.[Symbol.asyncDispose]();
    ssh = await connectSsh({ ...access.ssh, host: node.address });
    sign = now;
    return ssh;
  };
  const helper = async (access: Access, step: { verb: Verb; args?: readonly string[]; input?: string }) =>
    runHelper(await connected(access), access.paths, { ...step, user: access.ssh.user });
  const inspect = (access: Access) =>
    connected(access).then(
      (open) => inspectApiServer(open, access.probe),
      () => ({ ready: false }),
    );
  return {
    node,
    inspect,
    look: async (access) => parseLook(await helper(access, { verb: 'look' })),
    readCa: (access) => helper(access, { verb: 'read-ca' }),
    readManifest: (access) => helper(access, { verb: 'read-manifest' }),
    readPrevious: (access) => helper(access, { verb: 'read-previous' }),
    ready: async (access) => (await inspect(access)).ready,
    async loaded(access) {
      try {
        return await loadedConfig(await connected(access), access.probe);
      } catch {
        return undefined;
      }
    },
    run: async (access, step) => void (await helper(access, step)),
    async [Symbol.asyncDispose]() {
      await ssh?.[Symbol.asyncDispose]();
    },
  };
}

export function hashOnNode(facts: NodeFacts): string {
  return facts.ca?.hash ?? NO_FILE;
}
