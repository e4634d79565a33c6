import { createJwtIssuer, deriveExchangeUserKey, type InternalAccount } from './keys.ts';

/**
 * The account shared by all outside services. It has no streams, so they cannot reach one by choosing a reply subject.
 */
export const OUTSIDE_ACCOUNT = 'OUTSIDE';
export const INBOX_STREAM_PREFIX = 'INBOX_';
export const EXCHANGE_MAX_PAYLOAD_BYTES = 1024 * 1024;
/**
 * How far, in percent, the exchange's heap grows before it is collected. Every inbox that is being filled holds buffers,
 * and Go's default doubles them. Unlike `GOMEMLIMIT`, this suits any number of inboxes.
 */
export const EXCHANGE_GOGC = '25';
export const LOGIN_SUBJECT = '$SYS.REQ.USER.AUTH';
export const CONNECTIONS_SUBJECT = `$SYS.REQ.ACCOUNT.${OUTSIDE_ACCOUNT}.CONNZ`;

/**
 * After a plain `nak`, the server redelivers immediately. However, it ignores a `nak` whose delivery number is 0, and
 * matches all other answers by event number. So the exchange maps the subject of every answer from
 * `$JS.ACK.stream.consumer.attempt.event.delivery.time.pending` to
 * `$JS.ACK.stream.consumer.attempt.event.0.delivery.pending`.
 */
export const MAPPED_ACK_SUBJECT = '$JS.ACK.*.*.*.*.0.*.*';
const ACK_MAPPING =
  '"$JS.ACK.*.*.*.*.*.*.*": "$JS.ACK.{{wildcard(1)}}.{{wildcard(2)}}.{{wildcard(3)}}.{{wildcard(4)}}.0.{{wildcard(5)}}.{{wildcard(7)}}"';

/** The subjects that a service may publish to. Pass `*` to match all services. */
export function getServiceSubjects(service: string) {
  const consumer = service === '*' ? '*.*' : `${INBOX_STREAM_PREFIX}${service}.${service}`;
  return {
    publish: `colonnade.publish.v1.${service}`,
    next: `$JS.API.CONSUMER.MSG.NEXT.${consumer}`,
    info: `$JS.API.CONSUMER.INFO.${consumer}`,
    mappedInfo: `colonnade.inbox-info.v1.${consumer}`,
    ack: `$JS.ACK.${consumer}.>`,
  };
}

/**
 * Renders the accounts and users for the exchange's configuration. The result contains no secrets.
 * @throws ColonnadeError `misconfigured`
 */
export function renderExchangeAccounts(key: string): string {
  const { publish, next, info, mappedInfo, ack } = getServiceSubjects('*');
  const getPublicKey = (account: InternalAccount) => deriveExchangeUserKey(key, account).getPublicKey();
  return `max_payload: ${EXCHANGE_MAX_PAYLOAD_BYTES}
max_control_line: 16384
accounts {
  EXCHANGE {
    jetstream: enabled
    users: [{ nkey: ${getPublicKey('EXCHANGE')} }]
    exports: [
      { service: "${publish}", accounts: [${OUTSIDE_ACCOUNT}] }
      { service: "${next}", accounts: [${OUTSIDE_ACCOUNT}], response_type: stream }
      { service: "${info}", accounts: [${OUTSIDE_ACCOUNT}] }
      { service: "${ack}", accounts: [${OUTSIDE_ACCOUNT}] }
    ]
  }
  ${OUTSIDE_ACCOUNT} {
    mappings {
      # Without this detour the server answers too, and says that the account has no JetStream.
      "${info}": "${mappedInfo.replace('*.*', '{{wildcard(1)}}.{{wildcard(2)}}')}"
      # With this one, an event that gets a nak waits for the pause of its attempt.
      ${ACK_MAPPING}
    }
    imports: [
      { service: { account: EXCHANGE, subject: "${publish}" }, share: true }
      { service: { account: EXCHANGE, subject: "${next}" } }
      { service: { account: EXCHANGE, subject: "${info}" }, to: "${mappedInfo}" }
      { service: { account: EXCHANGE, subject: "${ack}" } }
    ]
  }
  AUTH {
    users: [{
      nkey: ${getPublicKey('AUTH')}
      permissions { publish: ["$SYS._INBOX.>"], subscribe: ["${LOGIN_SUBJECT}"] }
    }]
  }
  SYS {
    users: [{
      nkey: ${getPublicKey('SYS')}
      permissions { publish: ["${CONNECTIONS_SUBJECT}", "$SYS.REQ.SERVER.*.KICK", "$JS.API.SERVER.REMOVE"], subscribe: ["_INBOX.pillar-api.>"] }
    }]
  }
}
system_account: SYS
authorization {
  timeout: 5
  auth_callout {
    issuer: ${createJwtIssuer(key).publicKey}
    account: AUTH
    auth_users: [${getPublicKey('AUTH')}]
    allowed_accounts: [${OUTSIDE_ACCOUNT}]
  }
}
`;
}
