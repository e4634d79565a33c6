import type { ColonnadeError, ErrorCode } from '@colonnade/contracts';
import { Refusal } from './errors.ts';

/** Where an error happened. */
export type Circumstances = {
  /** The words of the command, such as `pillar get`. */
  command: string;
  /** Its argument `id`, if it has one. */
  id?: string | undefined;
  /** pillar-api answered with this error. Otherwise the command itself found it. */
  isOfApi: boolean;
  hasCommand(words: string): boolean;
};

/** Undefined: no advice fits every such error, and the message says what is in the way. */
type Advice = string | undefined | ((error: ColonnadeError, where: Circumstances) => string | undefined);

const ofApi =
  (advice: string, otherwise?: string): Advice =>
  (_, { isOfApi }) =>
    isOfApi ? advice : otherwise;
const help = ({ command }: Circumstances) => `see ${`colonnade ${command}`.trim()} --help`;
const seeList: Advice = ({ message }, { hasCommand }) => {
  const [, kind] = /\bno such (?:parent )?(\w+)/u.exec(message) ?? [];
  return hasCommand(`${kind} list`) ? `see which there are: colonnade ${kind} list` : undefined;
};
const SEE_LOG = 'the log of the service has the details, under the id of the request';
const SEE_STATUS = 'see what runs: colonnade status; then try again';
const SEE_ENVS =
  'leave out --pillarenv, or name only the minion’s collections, its live tasks and the environments of its master; "colonnade task get ID" shows whether a task is live, and its pillars';
const REPEAT = 'run the same command again in a moment';

const ADVICE: Readonly<Record<ErrorCode, Advice>> = {
  bad_request: seeList,
  unprocessable: seeList,
  value_invalid: undefined,
  too_large: ofApi('see the limits: colonnade limits'),
  method_not_allowed:
    'check that the address is that of pillar-api, and that it is not older than this command',
  unsupported_media_type: undefined,
  unauthorized: ({ message }, { isOfApi }) =>
    isOfApi && !message.includes(' /sign-in')
      ? 'use a valid token, with "colonnade login" or in COLONNADE_TOKEN_FILE'
      : undefined,
  forbidden({ message }, { isOfApi, command }) {
    // No role makes an approver.
    if (command.startsWith('proposal ')) return undefined;
    if (!isOfApi || message.includes(' /sign-in')) return undefined;
    // The minion is refused, whatever role the caller has.
    if (message.endsWith('not meant for this minion')) return SEE_ENVS;
    return /needs an API token/u.test(message)
      ? 'ask an admin for an API token from "colonnade token create", and use it with "colonnade login"'
      : 'ask for a token whose role allows this; "colonnade whoami" shows yours';
  },
  not_found: seeList,
  unknown_minion: '"colonnade minion list" shows all minions',
  unknown_master: '"colonnade master list" shows all masters',
  already_exists: ofApi('change the existing one, or choose another name'),
  conflict({ message }, { command, id = 'ID' }) {
    if (/is not a secret/u.test(message))
      return {
        'pillar replace':
          '"colonnade pillar set" changes its value; "colonnade pillar seal" makes it a secret',
        'pillar reveal': '"colonnade pillar get" shows its value',
      }[command];
    if (command === 'minion delete' && /has pillars/u.test(message))
      return `delete or move them; "colonnade pillar list --minion ${id} --master MASTER" names them`;
    if (command !== 'collection delete') return undefined;
    if (/has pillars/u.test(message))
      return `delete or move them; "colonnade collection get ${id}" names them`;
    if (/has members/u.test(message))
      return `remove them; "colonnade minion list --collection ${id}" names them`;
    return /has children/u.test(message)
      ? 'delete or move them; "colonnade collection list" names them'
      : undefined;
  },
  precondition_required: undefined,
  precondition_failed: ({ message }) =>
    message.endsWith('propose again')
      ? undefined
      : 'it has changed since it was read: look at it again, then repeat the command',
  idempotency_mismatch: undefined,
  duplicate: undefined,
  in_flight: REPEAT,
  secret_immutable: (_, { command }) =>
    ({
      import: 'to replace existing secrets, add --replace-secrets',
      'pillar set': 'a secret is changed with "colonnade pillar replace"',
    })[command],
  overloaded: REPEAT,
  rate_limited: 'wait a minute, then run the same command again',
  expired: ofApi(
    'check whether the change was made before you repeat it; "colonnade status" shows what runs',
  ),
  key_not_configured: 'give crypto-kms a key in KMS_ROOT_KEY_FILE or PILLARS_KEK_FILE',
  kid_unknown: ofApi('see the keys of crypto-kms: colonnade key list'),
  decrypt_failed: undefined,
  kms_refused: undefined,
  kms_unavailable: SEE_STATUS,
  redis_unavailable: SEE_STATUS,
  audit_unavailable: 'NATS is down, or its stream AUDIT is full: see "colonnade status"',
  bus_unavailable: ofApi(
    'NATS is down, or a stream is full: see "colonnade status"',
    'check the address of NATS, the nkey of its user "operator", and that it runs',
  ),
  unavailable({ message }, { isOfApi }) {
    if (isOfApi) return SEE_STATUS;
    if (/\(.*the proxy/u.test(message)) return 'check HTTPS_PROXY, or add the host to NO_PROXY';
    if (/\(\w*(?:UNABLE_TO_|SELF_SIGNED)\w*\)/u.test(message))
      return 'name the CA of its certificate in COLONNADE_CA_FILE, or with "login --ca-file"';
    return message.startsWith('pillar-api does not answer')
      ? 'check its address, and that it runs'
      : undefined;
  },
  misconfigured: (error, where) => (where.isOfApi || error instanceof Refusal ? undefined : help(where)),
  internal: ofApi(SEE_LOG),
};

/** What a person can do about an error, beyond what its message says. Undefined: nothing fits. */
export function adviceFor(error: ColonnadeError, where: Circumstances): string | undefined {
  if (/the service may not publish it|^the stream \w+ is full for /u.test(error.message)) return undefined;
  if (error.message.endsWith('the exchange does not answer'))
    return 'start or restart the nats-server of the exchange; "colonnade health" shows whether it answers';
  const advice = ADVICE[error.code];
  return typeof advice === 'function' ? advice(error, where) : advice;
}
