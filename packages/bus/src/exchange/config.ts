import { issuerOf, type OwnAccount, userOf } from './keys.ts';

/** The account of all outside services. It has no streams, so a reply subject of their choice cannot reach one. */
export const OUTSIDE = 'OUTSIDE';
export const INBOX_PREFIX = 'INBOX_';
export const LOGIN_SUBJECT = '$SYS.REQ.USER.AUTH';
export const CONNECTIONS_SUBJECT = `$SYS.REQ.ACCOUNT.${OUTSIDE}.CONNZ`;

/**
 * The server answers a plain `nak` with the next attempt at once, but ignores a `nak` whose delivery number is 0. It takes
 * all other answers by the number of the event. So the exchange maps the subject of every answer:
 *
 *     $JS.ACK.stream.consumer.attempt.event.delivery.time.pending
 *     $JS.ACK.stream.consumer.attempt.event.0.delivery.pending
 */
export const MAPPED_ANSWERS = '$JS.ACK.*.*.*.*.0.*.*';
const ANSWER_MAPPING = `"$JS.ACK.*.*.*.*.*.*.*": "$JS.ACK.${[1, 2, 3, 4, 0, 5, 7].map((at) => at && `{{wildcard(${at})}}`).join('.')}"`;

/** All subjects to which a service may publish. With `*`, those of all services. */
export function subjectsOfService(service: string) {
  const consumer = service === '*' ? '*.*' : `${INBOX_PREFIX}${service}.${service}`;
  return {
    publish: `colonnade.publish.v1.${service}`,
    next: `$JS.API.CONSUMER.MSG.NEXT.${consumer}`,
    info: `$JS.API.CONSUMER.INFO.${consumer}`,
    mappedInfo: `colonnade.inbox-info.v1.${consumer}`,
    ack: `$JS.ACK.${consumer}.>`,
  };
}

/** The accounts and users in the configuration of the exchange. The text holds no secret. @throws ColonnadeError `misconfigured` */
export function renderExchangeAccounts(key: string): string {
  const { publish, next, info, mappedInfo, ack } = subjectsOfService('*');
  const nkey = (account: OwnAccount) => userOf(key, account).getPublicKey();
  return `max_payload: 1048576
max_control_line: 16384
accounts {
  EXCHANGE {
    jetstream: enabled
    users: [{ nkey: ${nkey('EXCHANGE')} }]
    exports: [
      { service: "${publish}", accounts: [${OUTSIDE}] }
      { service: "${next}", accounts: [${OUTSIDE}], response_type: stream }
      { service: "${info}", accounts: [${OUTSIDE}] }
      { service: "${ack}", accounts: [${OUTSIDE}] }
    ]
  }
  ${OUTSIDE} {
    mappings {
      # Without this detour the server answers too, and says that the account has no JetStream.
      "${info}": "${mappedInfo.replace('*.*', '{{wildcard(1)}}.{{wildcard(2)}}')}"
      # With this one, an event that gets a nak waits for the pause of its attempt.
      ${ANSWER_MAPPING}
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
      nkey: ${nkey('AUTH')}
      permissions { publish: ["$SYS._INBOX.>"], subscribe: ["${LOGIN_SUBJECT}"] }
    }]
  }
  SYS {
    users: [{
      nkey: ${nkey('SYS')}
      permissions { publish: ["${CONNECTIONS_SUBJECT}", "$SYS.REQ.SERVER.*.KICK", "$JS.API.SERVER.REMOVE"], subscribe: ["_INBOX.pillar-api.>"] }
    }]
  }
}
system_account: SYS
authorization {
  timeout: 5
  auth_callout {
    issuer: ${issuerOf(key).publicKey}
    account: AUTH
    auth_users: [${nkey('AUTH')}]
    allowed_accounts: [${OUTSIDE}]
  }
}
`;
}
