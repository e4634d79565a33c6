import { readFileSync } from 'node:fs';
import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { getListeningAddress, LOOPBACK } from '../rules/manifest.ts';
import type { NodeFacts } from '../rules/node-facts.ts';
import { getCaFilePath, type OidcSpec } from '../spec.ts';
import { connectSsh } from '../ssh/connect.ts';
import type { SshConnection, SshTarget } from '../ssh/connection.ts';
import {
  type ApiServerProbeTarget,
  type ApiServerState,
  fetchLoadedAuthConfigHash,
  inspectApiServer,
} from './api-server.ts';
import { parseNodeFacts } from './parse-node-facts.ts';

/** Paths on a node, which are passed to the helper script as arguments. */
type NodePaths = { manifest: string; ca: string; key: string | undefined };

const HELPER_SCRIPT = readFileSync(new URL('./helper.sh', import.meta.url), 'utf8');
/** The login shell may print something first, from `.bashrc` for example. The helper's output follows this line. */
const OUTPUT_MARKER = 'colonnade-output-begins\n';
const STEP_TIMEOUT_MS = 30_000;

type HelperVerb =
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
  | 'roll-back'
  | 'annotate'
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
  ssh: SshConnection,
  paths: NodePaths,
  {
    verb,
    args = [],
    input = '',
    user,
  }: { verb: HelperVerb; args?: readonly string[]; input?: string; user: string },
): Promise<string> {
  const argv = [
    '/bin/sh',
    '-c',
    `echo ${OUTPUT_MARKER}${HELPER_SCRIPT}`,
    'colonnade',
    verb,
    paths.manifest,
    paths.ca,
    paths.key ?? '-',
    ...args,
  ];
  const command = [...(user === 'root' ? [] : ['sudo', '-n', '--']), ...argv].map(shellQuote).join(' ');
  const { code, stdout, stderr } = await ssh.run(command, input, STEP_TIMEOUT_MS);
  const markerIndex = stdout.indexOf(OUTPUT_MARKER);
  if (code === 0 && markerIndex >= 0) return stdout.slice(markerIndex + OUTPUT_MARKER.length);
  // With a forced SSH command, the helper never runs and the explanation may be on stdout.
  const lastLine =
    (markerIndex < 0 ? stdout + stderr : stderr).trim().split('\n').at(-1)?.slice(0, 300) ?? '';
  throw new ColonnadeError(
    'unprocessable',
    `the step "${verb}" ended with exit code ${code}${lastLine === '' ? '' : `: ${lastLine}`}`,
  );
}

export type NodeAddress = { name: string; address: string };

/** The connection details for the nodes of one IngressTLS during one pass. */
export type NodeSessionAccess = {
  ssh: Omit<SshTarget, 'host'>;
  paths: NodePaths;
  probe: Omit<ApiServerProbeTarget, 'host'>;
};

/** A session with one node. It keeps its SSH connection open, and reconnects when needed. */
export type NodeSession = AsyncDisposable & {
  node: NodeAddress;
  /** @throws ColonnadeError from `connectSsh` and `runHelper` */
  readFacts(access: NodeSessionAccess): Promise<NodeFacts>;
  readCa(access: NodeSessionAccess): Promise<string>;
  /** Returns an empty string if the manifest is not in its folder. */
  readManifest(access: NodeSessionAccess): Promise<string>;
  /** Reads the backup of the original file, which is stored next to the journal. */
  readPrevious(access: NodeSessionAccess): Promise<string>;
  /** Checks the API server at the address that the latest `readFacts` found. */
  inspectServer(access: NodeSessionAccess): Promise<ApiServerState>;
  isReady(access: NodeSessionAccess): Promise<boolean>;
  /** Returns the SHA-256 of the API server's loaded authentication configuration, or undefined if it reports none. */
  fetchLoadedHash(access: NodeSessionAccess): Promise<string | undefined>;
  run(
    access: NodeSessionAccess,
    step: { verb: HelperVerb; args?: readonly string[]; input?: string },
  ): Promise<void>;
};

export function getNodePaths(oidc: OidcSpec): NodePaths {
  const { restart, writeKey } = oidc;
  return {
    manifest: restart.manifestPath,
    ca: getCaFilePath(oidc),
    key: writeKey.enabled ? writeKey.path : undefined,
  };
}

export function createNodeSession(node: NodeAddress): NodeSession {
  let ssh: SshConnection | undefined;
  let connectedSignature = '';
  let host = LOOPBACK;
  const ensureConnected = async (access: NodeSessionAccess): Promise<SshConnection> => {
    // Reconnect if the key or the pinned host keys have changed, or if forwarding was refused, because a fixed
    // sshd_config applies only to new connections.
    const signature = JSON.stringify(access.ssh);
    if (ssh?.isOpen() && connectedSignature === signature && !ssh.refusesForwarding()) return ssh;
    await ssh?.[Symbol.asyncDispose]();
    ssh = await connectSsh({ ...access.ssh, host: node.address });
    connectedSignature = signature;
    return ssh;
  };
  const callHelper = async (
    access: NodeSessionAccess,
    step: { verb: HelperVerb; args?: readonly string[]; input?: string },
  ) => runHelper(await ensureConnected(access), access.paths, { ...step, user: access.ssh.user });
  const inspectServer = (access: NodeSessionAccess) =>
    ensureConnected(access).then(
      (connection) => inspectApiServer(connection, { ...access.probe, host }),
      ({ message }: Error) => ({ ready: false, probeError: message }),
    );
  return {
    node,
    inspectServer,
    async readFacts(access) {
      const { words, ...facts } = parseNodeFacts(await callHelper(access, { verb: 'look' }), access.paths.ca);
      host = getListeningAddress(words, access.probe.port);
      return facts;
    },
    readCa: (access) => callHelper(access, { verb: 'read-ca' }),
    readManifest: (access) => callHelper(access, { verb: 'read-manifest' }),
    readPrevious: (access) => callHelper(access, { verb: 'read-previous' }),
    isReady: async (access) => (await inspectServer(access)).ready,
    async fetchLoadedHash(access) {
      try {
        return await fetchLoadedAuthConfigHash(await ensureConnected(access), { ...access.probe, host });
      } catch {
        return undefined;
      }
    },
    run: async (access, step) => void (await callHelper(access, step)),
    async [Symbol.asyncDispose]() {
      await ssh?.[Symbol.asyncDispose]();
    },
  };
}
