import { NoAnswer, RefusedRequest } from '@colonnade/api-client';
import {
  type ColonnadeError,
  type ErrorCode,
  type ErrorReason,
  getErrorDetails,
  SERVICES_MASTER,
} from '@colonnade/contracts';
import { Refusal } from './errors.ts';

export type ErrorContext = {
  /** The command's name, such as `pillar get`. */
  command: string;
  /** The command's `id` argument, if it has one. */
  id?: string | undefined;
  /** True if pillar-api returned the error, and false if the CLI raised it. */
  isFromApi: boolean;
  /** Whether the command takes `--propose`. */
  canPropose?: boolean;
  /** Whether the command names a service in place of a minion. */
  namesService?: boolean;
  /** Whether the caller has a role in a team. It is looked up only after a refusal. */
  isMember?: boolean;
  hasCommand(commandName: string): boolean;
};

/**
 * Undefined if no single piece of advice fits every error of this kind, in which case the message has to explain the
 * problem.
 */
type Advice = string | undefined | ((error: ColonnadeError, context: ErrorContext) => string | undefined);

const ifFromApi =
  (advice: string, otherwise?: string): Advice =>
  (_, { isFromApi }) =>
    isFromApi ? advice : otherwise;
const suggestHelp = ({ command }: ErrorContext) => `see ${`colonnade ${command}`.trim()} --help`;
const isSignInError = (error: ColonnadeError) =>
  error instanceof RefusedRequest && error.path.startsWith('/sign-in');
const suggestListCommand: Advice = (error, { hasCommand }) => {
  const kind = getErrorDetails(error, 'missing')?.kind;
  return hasCommand(`${kind} list`) ? `list them with: colonnade ${kind} list` : undefined;
};
const SEE_LOG = 'for details, search the service’s log for the request ID';
const SEE_STATUS = 'check the services with "colonnade status", then try again';
const SEE_HEALTH =
  'ask an admin to check "colonnade health"; if you have an API token, use "colonnade login --token"';
const SEE_DOCTOR = 'to find the cause, run "colonnade doctor" in the folder with colonnade.yaml';
/** The meaning of a status that comes from a proxy, an ingress or a load balancer. */
const GATEWAY_PROBLEMS: Readonly<Record<number, string>> = {
  502: 'a proxy could not reach pillar-api: check that pillar-api is running, and that the proxy has its address',
  503: 'no pillar-api is ready, as when MongoDB or NATS is down',
  504: 'a proxy gave up waiting for pillar-api: check whether any change was made before you try again',
};
const SEE_ENVS =
  'leave out --pillarenv, or name only the minion’s collections, its live tasks and the environments of its master; "colonnade task get ID" shows whether a task is live, and its pillars';
const PROPOSE = 'propose the change instead, with --propose and --reason';
const RETRY = 'run the same command again in a moment';

const ADVICE_BY_CODE: Readonly<Record<ErrorCode, Advice>> = {
  bad_request: suggestListCommand,
  unprocessable: suggestListCommand,
  value_invalid: undefined,
  too_large: ifFromApi('see the limits: colonnade limits'),
  method_not_allowed:
    'check that the address points to pillar-api, and that pillar-api is not older than this CLI',
  unsupported_media_type: undefined,
  unauthorized: (error, { isFromApi }) =>
    isFromApi && !isSignInError(error)
      ? 'use a valid token, with "colonnade login" or in COLONNADE_TOKEN_FILE'
      : undefined,
  forbidden(error, { isFromApi, command, isMember }) {
    // Don't suggest another role, because being an approver does not depend on roles.
    if (command.startsWith('proposal ')) return undefined;
    if (!isFromApi || isSignInError(error)) return undefined;
    if (error.field === 'emergency') return PROPOSE;
    if (error.reason === 'needs_api_token')
      return 'ask an admin for an API token from "colonnade token create", and use it with "colonnade login"';
    return isMember
      ? '"colonnade whoami" shows your roles and what your team owns; for anything else, ask an admin'
      : 'ask for a token whose role allows this; "colonnade whoami" shows yours';
  },
  not_found: suggestListCommand,
  unknown_minion: (_, { namesService }) =>
    namesService
      ? '"colonnade service list" shows all services'
      : '"colonnade minion list" shows all minions',
  unknown_master: '"colonnade master list" shows all masters',
  already_exists(_, { isFromApi, command }) {
    if (!isFromApi) return undefined;
    return command === 'ca create'
      ? 'choose another name, because a CA cannot be changed; "colonnade ca list" shows what it may sign'
      : 'change the existing one, or choose another name';
  },
  conflict: undefined,
  precondition_required: undefined,
  precondition_failed: 'it has changed since it was read: review it, then run the command again',
  idempotency_mismatch: undefined,
  duplicate: undefined,
  in_flight: RETRY,
  secret_immutable: ({ field }, { command }) =>
    ({
      import: 'to replace existing secrets, add --replace-secrets',
      'pillar set': field === '--hidden' ? undefined : 'to change a secret, use "colonnade pillar replace"',
    })[command],
  overloaded: RETRY,
  rate_limited: 'wait a minute, then run the same command again',
  expired: ifFromApi(
    'check whether the change was made before you try again; "colonnade status" shows which services are running',
  ),
  key_not_configured: 'give crypto-kms a key in KMS_ROOT_KEY_FILE or PILLARS_KEK_FILE',
  kid_unknown: ifFromApi('list the available keys: colonnade key list'),
  decrypt_failed: undefined,
  kms_refused: undefined,
  kms_unavailable: SEE_STATUS,
  redis_unavailable: SEE_STATUS,
  audit_unavailable: 'NATS is down, or its AUDIT stream is full: see "colonnade status"',
  bus_unavailable: ifFromApi(
    'NATS is down, or a stream is full: see "colonnade status"',
    'check that NATS is running, and that its address and the nkey of the "operator" user are correct',
  ),
  unavailable(error, { isFromApi, command }) {
    if (isFromApi && command === 'health') return `${SEE_DOCTOR}, or else "colonnade status"`;
    if (isFromApi) return isSignInError(error) ? SEE_HEALTH : SEE_STATUS;
    if (!(error instanceof NoAnswer)) return undefined;
    if (error.obstacle === 'proxy') return 'check HTTPS_PROXY, or add the host to NO_PROXY';
    return error.obstacle === 'certificate'
      ? 'specify the CA that signed its certificate in COLONNADE_CA_FILE, or with "login --ca-file"'
      : `check that it is running and that the address is correct${command === 'health' ? `; ${SEE_DOCTOR}` : ''}`;
  },
  misconfigured: (error, context) =>
    context.isFromApi || error instanceof Refusal ? undefined : suggestHelp(context),
  internal(error, { isFromApi }) {
    if (isFromApi) return SEE_LOG;
    const problem = error instanceof RefusedRequest ? GATEWAY_PROBLEMS[error.status] : undefined;
    return problem && `${problem}; ${SEE_DOCTOR}`;
  },
};

/** A reason listed here overrides the advice for its code. */
const ADVICE_BY_REASON: Readonly<Partial<Record<ErrorReason, Advice>>> = {
  in_use(error, { command, id = 'ID' }) {
    const adviceByObstacle: Record<string, string> = {
      'minion delete: pillars': `delete or move them; "colonnade pillar list --minion ${id} --master MASTER" lists them`,
      'service delete: pillars': `"colonnade pillar list --minion ${id} --master ${SERVICES_MASTER}" lists them`,
      'collection delete: pillars': `delete or move them; "colonnade collection get ${id}" lists them`,
      'collection delete: members': `remove them; "colonnade minion list --collection ${id}" lists them`,
      'collection delete: services':
        'remove it from each with "colonnade service set"; "colonnade service list --json" shows their collections',
      'collection delete: children': 'delete or move them; "colonnade collection list" shows them',
    };
    return adviceByObstacle[`${command}: ${getErrorDetails(error, 'in_use')?.obstacle}`];
  },
  not_secret: (_, { command }) =>
    ({
      'pillar replace': '"colonnade pillar set" changes its value; "colonnade pillar seal" makes it a secret',
      'pillar reveal': '"colonnade pillar get" shows its value',
    })[command],
  // Such a token cannot run whoami either.
  only_inventories: 'use another token for this',
  held: (_, { canPropose }) => (canPropose ? PROPOSE : undefined),
  raced: RETRY,
  outdated: undefined,
  foreign_pillarenv: SEE_ENVS,
  event_type_refused: undefined,
  event_id_reused: undefined,
  event_stream_full: undefined,
  exchange_down:
    'start or restart the exchange’s nats-server; "colonnade health" shows whether it is responding',
};

/** Suggests a next step beyond what the error's message says, or returns undefined if there is none. */
export function getErrorAdvice(error: ColonnadeError, context: ErrorContext): string | undefined {
  const { code, reason } = error;
  const advice =
    reason !== undefined && reason in ADVICE_BY_REASON ? ADVICE_BY_REASON[reason] : ADVICE_BY_CODE[code];
  return typeof advice === 'function' ? advice(error, context) : advice;
}
