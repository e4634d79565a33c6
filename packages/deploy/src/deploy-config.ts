import { readFileSync } from 'node:fs';
import { isIPv4, isIPv6 } from 'node:net';
import { ColonnadeError, DOCTOR_RULE_NAME, zSignInBlock } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { findYamlMistake } from '@colonnade/value';
import { parse, type YAMLError } from 'yaml';
import { z } from 'zod';
import { listDefaultRecipientProblems, zBackupConfig } from './backup/schema.ts';
import { KUBERNETES_CONFIG_FIELDS } from './kubernetes-schema.ts';
import { findMongoUrlProblem } from './mongodb-url.ts';
import { zNotify } from './notify/schema.ts';
import { PORT_NAMES, resolvePorts, SERVICES, THIRD_PARTY_SERVERS } from './parts.ts';
import { findPlacementProblem, PLACEMENT_KEYS, zInstances } from './placement.ts';
import { getErrorMessage } from './text.ts';

const EXAMPLE = '{hosts: [a.example, b.example, c.example]}';

const zHost = z
  .string()
  .toLowerCase()
  .refine((host) => !isIPv6(host.replace(/^\[|\]$/gu, '')), {
    error:
      'is an IPv6 address, but the servers only listen on IPv4: give an IPv4 address, or a name that resolves to one',
    abort: true,
  })
  .regex(/^[a-z0-9][a-z0-9.-]*$/u, 'must be a host name or an IPv4 address, without user or port');
const zMib = z.coerce.number().int().min(16);
const zPort = z
  .string()
  .regex(/^\d+$/u, 'must be a number')
  .transform(Number)
  .pipe(z.number().min(1).max(65_535));
/** HAProxy does not start without two files for each of its 8,192 connections, and some for each thread. */
const zOpenFiles = z.coerce
  .number('must be a number')
  .int('must be a whole number')
  .min(17_000, 'must be at least 17000, or the proxy cannot start');
const zVariables = z.record(z.string().regex(/^[A-Za-z_]\w*$/u), z.string());

/** The proxy picks a certificate by the name that a client asks for, and clients send no name for an IP address. */
const zConsoleUrl = z
  .string()
  .regex(/^https:\/\/[a-z0-9][a-z0-9.-]*(?::\d+)?\/?$/iu, {
    error: 'must be https://NAME or https://NAME:PORT, without a path',
    abort: true,
  })
  .refine((url) => URL.canParse(url) && !isIPv4(new URL(url).hostname), {
    error: 'needs a valid port and a host name, not an IP address',
    abort: true,
  })
  .transform((url) => new URL(url).origin);

const zRootKey = z
  .strictObject({
    recovery: z
      .array(
        z.string().regex(/^age1[0-9a-z]+$/u, 'must be a public key from age-keygen, which begins with age1'),
        'must be a list of public keys from age-keygen, such as [age1…]',
      )
      .min(1, 'needs a key: without one, a broken TPM or HSM loses every secret'),
    tpm: z.stringbool('must be true or false').default(false),
    pcrs: z
      .array(
        z.string().regex(/^(?:1?\d|2[0-3])$/u, 'must be a number from 0 to 23'),
        'must be a list, such as [7]',
      )
      .optional(),
    devices: z
      .array(
        z
          .string()
          .regex(
            /^(?:\/dev\/[\w./:-]+|char-[\w-]+)$/u,
            'must be a path in /dev, or a class such as char-usb_device',
          ),
        'must be a list, such as [/dev/hsm0]',
      )
      .optional(),
    wrap: z.string().min(1).optional(),
    unwrap: z.string().min(1).optional(),
  })
  .refine(
    ({ tpm, wrap, unwrap }) => (tpm ? !wrap && !unwrap : wrap && unwrap),
    'needs either "tpm: true", or both "wrap" and "unwrap"',
  )
  .refine(({ tpm, pcrs }) => tpm || !pcrs, '"pcrs" needs "tpm: true"');

const zFields = z.strictObject({
  hosts: z
    .array(zHost, 'must be a list, such as [a.example, b.example, c.example]')
    .refine((hosts) => new Set(hosts).size === hosts.length, 'names a host twice')
    .refine(
      ({ length }) => length === 1 || length >= 3,
      'must be one host, or at least three so that a majority survives a failure',
    )
    .optional(),
  kubernetes: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{0,62}$/u, 'must be the name of a namespace')
    .optional(),
  ...KUBERNETES_CONFIG_FIELDS,
  instances: zInstances.optional(),
  mongodb: z
    .string('must be the URL of a replica set')
    .superRefine((url, context) => {
      const message = findMongoUrlProblem(url);
      // With this form, unlike with a plain string, the rules for the whole file are still checked.
      if (message) context.addIssue({ code: 'custom', message });
    })
    .optional(),
  release: z.string().min(1).optional(),
  image: z.string().min(1).optional(),
  images: z.partialRecord(z.enum([...THIRD_PARTY_SERVERS, 'proxy']), z.string()).default({}),
  open_files: zOpenFiles.optional(),
  url: z.url({ protocol: /^https$/u, error: 'must begin with https://' }).optional(),
  console_url: zConsoleUrl.optional(),
  ports: z.partialRecord(z.enum(Object.keys(PORT_NAMES) as (keyof typeof PORT_NAMES)[]), zPort).default({}),
  ssh: z.array(z.string(), 'must be a list of options, such as [-l, admin]').default([]),
  streams: z
    .strictObject({
      audit_mib: zMib.default(4096),
      events_mib: zMib.optional(),
      service_events_mib: zMib.optional(),
      hook_history_mib: zMib.default(512),
      shared_files_mib: zMib.optional(),
      volume_gib: z.coerce.number().int().min(1).optional(),
    })
    .prefault({}),
  root_key: zRootKey.optional(),
  backup: zBackupConfig.optional(),
  exchange: z.stringbool('must be true or false').default(false),
  scale_on_backlog: z.stringbool('must be true or false').default(false),
  sign_in: zSignInBlock.optional(),
  notify: zNotify.optional(),
  settings: z.partialRecord(z.enum(['all', ...SERVICES, 'notify']), zVariables).default({}),
});

const zDeployConfig = zFields
  .refine((config) => !config.hosts !== !config.kubernetes, 'needs either "hosts" or "kubernetes"')
  .refine(
    (config) => !(config.root_key?.tpm && config.image),
    'root_key: "tpm" needs systemd. With containers, use "wrap" and "unwrap"',
  )
  .refine(
    (config) => !(config.root_key?.devices && config.image),
    'root_key: "devices" needs systemd. Containers can only reach an HSM over the network',
  )
  .refine(
    (config) => !config.sign_in?.retire_bootstrap_token || (config.sign_in.people && config.root_key),
    'sign_in: "retire_bootstrap_token" needs "people" and "root_key", or nobody could sign in',
  )
  .refine(
    (config) =>
      !config.sign_in?.retire_bootstrap_token ||
      config.sign_in.ci.every(({ name }) => name !== DOCTOR_RULE_NAME),
    `sign_in.ci: with "retire_bootstrap_token", the name ${DOCTOR_RULE_NAME} is reserved`,
  )
  .refine(
    (config) => config.mongodb === undefined || config.hosts?.length !== 1,
    '"mongodb" needs at least three "hosts": a single host uses SQLite',
  )
  .refine(
    (config) => config.open_files === undefined || (config.hosts && config.image),
    '"open_files" is only for containers on hosts, so it needs "hosts" and "image"',
  )
  .refine(
    (config) => !(config.release && config.image),
    'takes "release" (systemd) or "image" (containers), not both',
  )
  .refine(
    (config) => !config.kubernetes || Object.keys(config.ports).length === 0,
    '"ports" is for hosts: in Kubernetes, set the port at your ingress',
  )
  .superRefine((config, context) => {
    const ports = resolvePorts(config.ports);
    const names = Object.entries(PORT_NAMES);
    for (const [port, users] of Map.groupBy(names, ([, part]) => ports[part])) {
      const portUsers = [...users.map(([name]) => name), ...(port === 22 ? ['SSH'] : [])];
      if (portUsers.length > 1)
        context.addIssue(`ports: ${portUsers.join(' and ')} would have the same port, ${port}`);
    }
  })
  .refine(
    (config) =>
      Object.entries(config.ports).every(([name, port]) => port >= 1024 || (name === 'api' && !config.image)),
    'ports: only "api" can be below 1024, and not with "image"',
  )
  .superRefine(({ instances = {}, hosts, ports, size }, context) => {
    for (const service of PLACEMENT_KEYS) {
      const message = findPlacementProblem(service, instances, hosts, resolvePorts(ports), size === 'small');
      if (message) context.addIssue({ code: 'custom', path: ['instances', service], message });
    }
  })
  .superRefine((config, context) => {
    for (const key of Object.keys(KUBERNETES_CONFIG_FIELDS))
      if (config.hosts && key in config)
        context.addIssue(`"${key}" is only for Kubernetes, so it cannot be used with "hosts"`);
  })
  .superRefine((config, context) => {
    for (const problem of listDefaultRecipientProblems(config)) context.addIssue(problem);
  })
  .refine(
    (config) => !(config.kubernetes && config.console_url),
    '"console_url" is for hosts: in Kubernetes, set the certificate at your ingress',
  )
  .refine(({ console_url, url = '', hosts = [] }) => {
    const name = URL.parse(console_url ?? '')?.hostname;
    return name === undefined || ![...hosts, URL.parse(url)?.hostname].includes(name);
  }, 'console_url: needs a name of its own, such as a DNS alias, because masters and services verify the names in "hosts" and "url" against secrets/ca.crt')
  .refine(
    (config) => !config.outside?.exchange || config.exchange,
    'outside: "exchange" needs "exchange: true"',
  )
  .refine(
    (config) => !config.kubernetes || (config.image && config.url),
    '"kubernetes" needs "image" and "url"',
  );

export type DeployConfig = z.infer<typeof zDeployConfig>;

/**
 * Reads colonnade.yaml.
 * @throws ColonnadeError `misconfigured`, listing every problem
 */
export function readDeployConfig(file: string): DeployConfig {
  const text = readConfigText(file);
  const result = zDeployConfig.safeParse(parseYaml(file, text) ?? {}, { error: explainIssue });
  if (result.success) return result.data;
  assertNoYamlMistake(file, text);
  const problems = result.error.issues.map(({ path, message }) =>
    path.length > 0 ? `${path.join('.')}: ${message}` : message,
  );
  throw new ColonnadeError('misconfigured', `${file}: ${problems.join('; ')}`);
}

/** Explains the common typos for which a field has no message of its own. */
function explainIssue(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'unrecognized_keys') {
    const knownKeys = listSchemaKeys(issue.inst);
    return issue.keys.map((key) => describeUnknownKey(key, knownKeys)).join('; ');
  }
  if (issue.code !== 'invalid_type') return undefined;
  if (issue.input === undefined) return 'is missing';
  if (issue.input === '') return 'is empty: fill it in, or remove it';
  return ['object', 'record'].includes(issue.expected)
    ? 'must be a mapping, such as {key: value}'
    : undefined;
}

function listSchemaKeys(schema: unknown): string[] {
  if (schema instanceof z.ZodObject) return Object.keys(schema.shape);
  return schema instanceof z.ZodRecord && schema.keyType instanceof z.ZodEnum
    ? schema.keyType.options.map(String)
    : [];
}

function describeUnknownKey(key: string, knownKeys: readonly string[]): string {
  const suggestion = findClosestName(key, knownKeys);
  return `unknown key "${key}" (${suggestion === undefined ? `known: ${knownKeys.join(', ')}` : `did you mean "${suggestion}"?`})`;
}

export function readConfigText(file: string): string {
  try {
    return decodeTextFile(readFileSync(file), file);
  } catch (error) {
    if (error instanceof ColonnadeError) throw error;
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
      throw createReadError(file, getErrorMessage(error));
    throw new ColonnadeError('misconfigured', `${file} does not exist. Here is an example: ${EXAMPLE}`);
  }
}

function parseYaml(file: string, text: string): unknown {
  try {
    // Parse every scalar as a string, so that a value such as 1.10 is kept as written.
    return parse(text, { schema: 'failsafe' });
  } catch (error) {
    assertNoYamlMistake(file, text, (error as Partial<YAMLError>).pos?.[0]);
    throw createReadError(file, getErrorMessage(error));
  }
}

/** Throws if the file has a mistake that is hard to see, because the errors that follow from it would mislead. */
function assertNoYamlMistake(file: string, text: string, errorOffset?: number): void {
  const mistake = findYamlMistake(text, errorOffset);
  if (mistake !== undefined)
    throw createReadError(
      file,
      `${mistake.message} (line ${text.slice(0, mistake.offset).split('\n').length})`,
    );
}

function createReadError(file: string, reason: string): ColonnadeError {
  return new ColonnadeError('misconfigured', `${file} cannot be read: ${reason.split('\n')[0]}`);
}
