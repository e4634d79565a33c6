// One-time setup commands that an operator runs on a production installation before starting the services.
import { createHash, randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { connectBus, type StreamConfigChange, type StreamSettings } from '../packages/bus/src/index.ts';
import {
  buildMergerAclRules,
  ColonnadeError,
  getAllBusPermissions,
  ROOT_KEY_RULE_NAME,
} from '../packages/contracts/src/index.ts';
import { createKeyProofToken, derivePublicKey, findIssuerProblem } from '../packages/identity/src/index.ts';
import {
  filePath,
  oneOf,
  optionalSetting,
  plainText,
  readConfig,
  readPrivateText,
  secretSetting,
  setting,
  trueOrFalse,
  wholeNumber,
} from '../packages/service-kit/src/index.ts';

const usage = `node lib/provision.cjs COMMAND

  streams              creates or updates the NATS streams and their consumers, as the user "provisioner"
                       environment: NATS_URL, NATS_NKEY_SEED_FILE (or NATS_NKEY_SEED), NATS_CA_FILE,
                       NATS_CERT_FILE and NATS_KEY_FILE (if NATS requires a client certificate),
                       EVENTS_MAX_MIB (new: 1024), AUDIT_MAX_MIB (new: 4096), NATS_REPLICAS (new: 1; 3 in a cluster),
                       SERVICE_EVENTS_MAX_MIB (new: 2048, or a quarter of EVENTS_MAX_MIB if you set that),
                       SHARED_FILES_MAX_MIB (adds the stream for files shared between minions; can only grow),
                       AUDIT_WEBHOOK (true if audit-sink has a webhook; new: false),
                       KMS_STATE (stream: adds the streams for the state of crypto-kms)
                       Settings that you leave out keep their values. Removing anything requires an option:
    --replicas N         keeps fewer replicas of each stream
    --events-max-mib N   shrinks EVENTS
    --service-events-max-mib N   shrinks EVENTS_EXTERNAL
    --audit-max-mib N    shrinks AUDIT
    --drop-webhook       removes the webhook's consumer; its undelivered records are logged as a gap
    --dry-run            prints the changes without making them
  nats-permissions     prints the permissions of each NATS user as JSON, for an account that you manage
  mongo-roles DATABASE prints the minimal privileges for pillar-api and pillar-merger, as createRole commands
  admin-token          prints a new API token for BOOTSTRAP_TOKEN_FILE, which pillar-api and crypto-kms both read
  root-public-key      prints root_public_key for SIGN_IN_FILE, from the root key on standard input
  root-key-proof URL   prints the token for "colonnade login --ci root-key", from the root key on standard input
  try-issuer URL...    checks that this host can read the configuration and keys of a sign-in issuer
  redis-admin-acl      prints the users.acl line for a Redis administrator who can reload that file
                       environment: REDIS_PASSWORD_FILE
  redis-merger-acl     prints the users.acl line for the mergers' Redis user
                       environment: REDIS_PASSWORD_FILE

Examples
  NATS_URL=tls://nats.example:4222 NATS_NKEY_SEED_FILE=/etc/colonnade/nats-provisioner.nk NATS_CA_FILE=/etc/colonnade/ca.crt \\
    node lib/provision.cjs streams
  REDIS_PASSWORD_FILE=/etc/colonnade/redis-merger node lib/provision.cjs redis-merger-acl >> users.acl

Exit codes: 0 done, 1 failed, 2 unknown command or option
`;

const { values, positionals } = readArguments();

function readArguments() {
  try {
    return parseArgs({
      options: {
        help: { type: 'boolean' },
        'dry-run': { type: 'boolean' },
        'drop-webhook': { type: 'boolean' },
        replicas: { type: 'string' },
        'events-max-mib': { type: 'string' },
        'service-events-max-mib': { type: 'string' },
        'audit-max-mib': { type: 'string' },
      },
      allowPositionals: true,
    });
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(2);
  }
}

const MIB = 1024 * 1024;

/**
 * Settings that can remove something when they change. The environment variable alone is not enough for such a
 * change: the operator must confirm it with the command-line option, which also sets the value.
 */
const DESTRUCTIVE_SETTINGS = {
  replicas: { env: 'NATS_REPLICAS', option: 'replicas' },
  maxEventsBytes: { env: 'EVENTS_MAX_MIB', option: 'events-max-mib' },
  maxServiceEventsBytes: { env: 'SERVICE_EVENTS_MAX_MIB', option: 'service-events-max-mib' },
  maxAuditBytes: { env: 'AUDIT_MAX_MIB', option: 'audit-max-mib' },
  auditWebhook: { env: 'AUDIT_WEBHOOK', option: 'drop-webhook' },
} as const;

async function provisionStreams(): Promise<void> {
  const settings = {
    url: setting('NATS_URL', plainText, { help: 'nats:// or tls:// address' }),
    nkeySeed: secretSetting('NATS_NKEY_SEED', { help: 'nkey seed or .creds file of the provisioner user' }),
    caFile: optionalSetting('NATS_CA_FILE', filePath, { help: 'CA of the NATS servers' }),
    certFile: optionalSetting('NATS_CERT_FILE', filePath, { help: 'client certificate' }),
    keyFile: optionalSetting('NATS_KEY_FILE', filePath, { help: 'key of the client certificate' }),
    eventsMib: optionalSetting('EVENTS_MAX_MIB', wholeNumber({ min: 1 }), { help: 'size limit of EVENTS' }),
    serviceEventsMib: optionalSetting('SERVICE_EVENTS_MAX_MIB', wholeNumber({ min: 1 }), {
      help: 'size limit of EVENTS_EXTERNAL',
    }),
    auditMib: optionalSetting('AUDIT_MAX_MIB', wholeNumber({ min: 1 }), { help: 'size limit of AUDIT' }),
    filesMib: optionalSetting('SHARED_FILES_MAX_MIB', wholeNumber({ min: 1 }), {
      help: 'size limit for shared files',
    }),
    webhook: optionalSetting('AUDIT_WEBHOOK', trueOrFalse, { help: 'keep records for a webhook' }),
    kmsState: optionalSetting('KMS_STATE', oneOf(['folder', 'stream']), { help: 'same as for crypto-kms' }),
    replicas: optionalSetting('NATS_REPLICAS', wholeNumber({ min: 1, max: 5 }), {
      help: 'copies of each stream',
    }),
  };
  const config = readConfig(settings, { ...process.env, ...getSettingsFromOptions() });
  const log = (fields: object, message: string) =>
    void process.stderr.write(`${message} ${JSON.stringify(fields)}\n`);
  await using bus = await connectBus({
    servers: config.url,
    user: 'provisioner',
    nkeySeed: config.nkeySeed.reveal(),
    name: 'provision',
    caFile: config.caFile,
    certFile: config.certFile,
    keyFile: config.keyFile,
    logger: { info: log, warn: (fields, message) => log(fields, `warning: ${message}`), error: log },
  });
  const plan = await bus.planStreams({
    maxEventsBytes: config.eventsMib && config.eventsMib * MIB,
    maxServiceEventsBytes: config.serviceEventsMib && config.serviceEventsMib * MIB,
    hasDefaultEventSizes: (config.eventsMib ?? config.serviceEventsMib) === undefined,
    maxAuditBytes: config.auditMib && config.auditMib * MIB,
    maxSharedFilesBytes: config.filesMib && config.filesMib * MIB,
    auditWebhook: config.webhook,
    kmsState: config.kmsState === 'stream',
    replicas: config.replicas,
  });
  for (const { text } of plan.changes) process.stdout.write(`${text}\n`);
  for (const warning of plan.warnings) process.stderr.write(`warning: ${warning}\n`);
  const missing = findMissingOptions(plan.changes);
  if (missing.length > 0) {
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed, because this would remove replicas, space or a consumer; to confirm, add ${missing.join(' ')}`,
    );
  }
  if (values['dry-run']) return void process.stdout.write('nothing was changed (--dry-run)\n');
  await plan.apply();
  if (plan.warnings.length === 0) process.stdout.write('streams and consumers are as they should be\n');
}

function getSettingsFromOptions(): Record<string, string> {
  const entries = Object.values(DESTRUCTIVE_SETTINGS).flatMap(({ env, option }) => {
    const value = values[option];
    return value === undefined ? [] : [[env, value === true ? 'false' : value]];
  });
  return Object.fromEntries(entries);
}

/** Returns the options that must be added before these changes are allowed. */
function findMissingOptions(changes: readonly StreamConfigChange[]): readonly string[] {
  const needed = new Set(changes.flatMap(({ removedBy }) => removedBy ?? []));
  return Object.entries(DESTRUCTIVE_SETTINGS)
    .filter(([setting, { option }]) => needed.has(setting as keyof StreamSettings) && !values[option])
    .map(([, { env, option }]) =>
      option === 'drop-webhook' ? `--${option}` : `--${option} ${process.env[env]}`,
    );
}

function printNatsPermissions(): void {
  const users = [...getAllBusPermissions()].map(([user, { publish, subscribe }]) => [
    user,
    { publish: { allow: publish }, subscribe: { allow: subscribe } },
  ]);
  process.stdout.write(`${JSON.stringify(Object.fromEntries(users), undefined, 2)}\n`);
}

function readRedisPassword(): string {
  const file = process.env.REDIS_PASSWORD_FILE;
  if (!file)
    throw new ColonnadeError(
      'misconfigured',
      'REDIS_PASSWORD_FILE: missing (a file of mode 0600 with the password)',
    );
  return readPrivateText(file, 'REDIS_PASSWORD_FILE');
}

function printAdminAcl(): void {
  const hash = createHash('sha256').update(readRedisPassword()).digest('hex');
  process.stdout.write(`user colonnade-admin on #${hash} allkeys allchannels +@all\n`);
}

function printAdminToken(): void {
  process.stdout.write(`col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}\n`);
}

async function readRootKey(): Promise<Buffer> {
  const input = await buffer(process.stdin);
  const key = input.length === 32 ? input : Buffer.from(String(input), 'base64');
  if (key.length === 32) return key;
  throw new ColonnadeError(
    'bad_request',
    'pass the root key on standard input, as 32 raw bytes or in base64',
  );
}

async function printRootPublicKey(): Promise<void> {
  process.stdout.write(`${derivePublicKey(await readRootKey())}\n`);
}

async function printRootKeyProof(): Promise<void> {
  const url = positionals[1]?.replace(/\/+$/u, '');
  if (url === undefined)
    throw new ColonnadeError(
      'bad_request',
      'specify the URL from SIGN_IN_FILE, for example: root-key-proof https://pillars.example',
    );
  process.stdout.write(`${await createKeyProofToken(await readRootKey(), ROOT_KEY_RULE_NAME, url)}\n`);
}

async function tryIssuers(): Promise<void> {
  const issuers = positionals.slice(1);
  if (issuers.length === 0)
    throw new ColonnadeError('bad_request', 'specify the issuer, for example: try-issuer https://id.example');
  for (const issuer of issuers) {
    const problem = await findIssuerProblem(issuer);
    if (problem !== undefined) throw new ColonnadeError('unavailable', problem);
    process.stdout.write(`${issuer} works\n`);
  }
}

function printMergerAcl(): void {
  const password = readRedisPassword();
  process.stdout.write(`user pillar-merger ${buildMergerAclRules(password).join(' ')}\n`);
}

async function printMongoRoles(): Promise<void> {
  const database = positionals[1];
  if (database === undefined)
    throw new ColonnadeError('bad_request', 'specify the database, for example: mongo-roles colonnade');
  const { buildApiRole, buildMergerRole } = await import('../packages/estate-store/src/index.ts');
  process.stdout.write(
    `${JSON.stringify([buildApiRole(database), buildMergerRole(database)], undefined, 2)}\n`,
  );
}

const commands: Readonly<Record<string, () => Promise<void> | void>> = {
  streams: provisionStreams,
  'nats-permissions': printNatsPermissions,
  'mongo-roles': printMongoRoles,
  'admin-token': printAdminToken,
  'root-public-key': printRootPublicKey,
  'root-key-proof': printRootKeyProof,
  'try-issuer': tryIssuers,
  'redis-admin-acl': printAdminAcl,
  'redis-merger-acl': printMergerAcl,
};

const command = commands[positionals[0] ?? ''];
if (values.help || command === undefined) {
  process.stdout.write(usage);
  process.exitCode = values.help ? 0 : 2;
} else {
  Promise.resolve()
    .then(command)
    .catch((error: unknown) => {
      process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
      process.exitCode = 1;
    });
}
