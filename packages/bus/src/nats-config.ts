import { BUS_USERS, type BusUser, getBusPermissions, LIMITS } from '@colonnade/contracts';
import { SERVER_PING_CONFIG } from './ping-settings.ts';

type NatsUser = { name: string; publicKey: string; permissions: ReturnType<typeof getBusPermissions> };

export type NatsConfigOptions = {
  /** A file of variables in the same folder as the configuration. */
  include?: string;
  /** Must be unique within a cluster. */
  serverName?: string;
  host: string;
  /** Use -1 for any free port. */
  port: number;
  /** Omit this when the server is started with `--store_dir`. */
  storeDir?: string;
  /** Public key of each user's nkey (`U…`), or `$NAME` for a variable that an included file sets. */
  publicKeys: Readonly<Record<BusUser, string>>;
  /** Users in addition to the standard ones. */
  extraUsers?: readonly NatsUser[];
  /** A user of the system account. Without one, nobody can use that account. */
  systemUser?: NatsUser;
  /** Sets `sync_interval: always`, so that an acknowledged message survives a power failure on a single server. */
  syncAlways: boolean;
  /**
   * Paths of the server's certificate and key. Without them, all traffic is sent in the clear, including decrypted
   * secrets.
   */
  tls?: { certFile: string; keyFile: string };
  /** The disk space that JetStream may use. Must cover the space that the streams reserve. */
  maxFileBytes: number;
};

/**
 * Renders a nats-server configuration that gives each user exactly the permissions it needs. There is no
 * `allow_responses`, anonymous user or default permission, so unlisted users cannot connect and unlisted subjects
 * cannot be used.
 */
export function renderNatsConfig(options: NatsConfigOptions): string {
  const standardUsers = BUS_USERS.map((name) => ({
    name,
    publicKey: options.publicKeys[name],
    permissions: getBusPermissions(name),
  }));
  const users = [...standardUsers, ...(options.extraUsers ?? [])].map(renderUser).join('\n');
  return `# Generated from packages/contracts/src/bus/permissions.ts.
${options.include === undefined ? '' : `include ${quote(options.include)}\n`}host: ${quote(options.host)}
port: ${options.port}
server_name: ${quote(options.serverName ?? 'colonnade')}
max_payload: ${LIMITS.natsPayloadBytes}
max_pending: ${16 * LIMITS.natsPayloadBytes}
${renderTls(options.tls)}jetstream {${options.storeDir === undefined ? '' : `\n  store_dir: ${quote(options.storeDir)}`}
  max_file_store: ${options.maxFileBytes}
  max_memory_store: 67108864${options.syncAlways ? '\n  sync_interval: always' : ''}
}
accounts {
  COLONNADE {
    jetstream: enabled
    users: [
${users}
    ]
  }
${renderSystemAccount(options.systemUser)}}
`;
}

/**
 * Renders the configuration in infra/nats. The public keys come from the adjacent `nkeys.conf`, which `colonnade bus
 * creds` writes.
 */
export function renderProductionNatsConfig(): string {
  const publicKeys = Object.fromEntries(
    BUS_USERS.map((user) => [user, `$${toNkeyVariable(user)}`]),
  ) as Record<BusUser, string>;
  const gib = 1024 ** 3;
  const config = renderNatsConfig({
    include: NKEYS_FILE,
    host: '0.0.0.0',
    port: 4222,
    storeDir: '/var/lib/nats/jetstream',
    publicKeys,
    syncAlways: true,
    maxFileBytes: 16 * gib,
    tls: { certFile: '/etc/colonnade/nats/tls.crt', keyFile: '/etc/colonnade/nats/tls.key' },
  });
  return config + SERVER_PING_CONFIG;
}

/** Renders `nkeys.conf`. Every user needs a key, because the server rejects a configuration that lacks one. */
export function renderPublicKeys(publicKeys: Readonly<Partial<Record<BusUser, string>>>): string {
  const lines = Object.entries(publicKeys).map(([user, key]) => `${toNkeyVariable(user)}: ${key}\n`);
  return `# Public keys of the NATS users, written by "colonnade bus creds".\n${lines.join('')}`;
}

/** Strips the users' allowed subjects from the output of `renderNatsConfig`. */
export function stripPermissions(config: string): string {
  return config.replaceAll(/^ {12}".*"\n/gmu, '');
}

const NKEYS_FILE = 'nkeys.conf';

function toNkeyVariable(user: string): string {
  return `NATS_NKEY_${user.toUpperCase().replaceAll('-', '_')}`;
}

function renderTls(tls: NatsConfigOptions['tls']): string {
  if (tls === undefined) return '';
  return `tls {
  cert_file: ${quote(tls.certFile)}
  key_file: ${quote(tls.keyFile)}
}
`;
}

/** The system account must keep NATS's default name, because JetStream stores the cluster's state under it. */
function renderSystemAccount(user: NatsUser | undefined): string {
  return user === undefined ? '' : `  "$SYS" {\n    users: [\n${renderUser(user)}\n    ]\n  }\n`;
}

function renderUser({ name, publicKey, permissions }: NatsUser): string {
  const renderList = (subjects: readonly string[]) =>
    subjects.map((subject) => `\n            ${quote(subject)}`).join('');
  return `      # ${name}
      {
        nkey: ${publicKey}
        permissions {
          publish { allow: [${renderList(permissions.publish)}
          ] }
          subscribe { allow: [${renderList(permissions.subscribe)}
          ] }
        }
      }`;
}

function quote(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
}
