import { randomUUID, sign } from 'node:crypto';
import { nkeys } from '@nats-io/transport-node';
import { deriveKeysFromSeed } from '../../packages/bus/src/nkey.ts';

type Allowed = { allow: readonly string[] };
export type NatsUserPermissions = { publish: Allowed; subscribe: Allowed };

export type NatsOperator = {
  /** Puts a server into operator mode, with one account besides the system's. */
  configText: string;
  /** Returns the text of a `.creds` file. Without permissions, the user may do anything in the account. */
  issueCreds(name: string, permissions?: NatsUserPermissions): string;
};

type Key = ReturnType<typeof deriveKeysFromSeed> & { seed: string };

const UNLIMITED = { subs: -1, data: -1, payload: -1 };

/** @param limits the account's limits, as they are named in its JWT */
export function createNatsOperator(limits: object = { disk_storage: -1 }): NatsOperator {
  const operator = toKey(nkeys.createOperator());
  const system = toKey(nkeys.createAccount());
  const account = toKey(nkeys.createAccount());
  const issueAccount = (key: Key, name: string, accountLimits: object) =>
    issueJwt(operator, key, name, { type: 'account', limits: { ...UNLIMITED, conn: -1, ...accountLimits } });
  return {
    configText: `operator: "${issueJwt(operator, operator, 'company', { type: 'operator' })}"
system_account: ${system.publicKey}
resolver: MEMORY
resolver_preload {
  ${system.publicKey}: "${issueAccount(system, 'SYS', {})}"
  ${account.publicKey}: "${issueAccount(account, 'APPS', limits)}"
}
`,
    issueCreds(name, permissions) {
      const user = toKey(nkeys.createUser());
      const claims = { type: 'user', ...UNLIMITED, pub: permissions?.publish, sub: permissions?.subscribe };
      const formatBlock = (title: string, text: string) =>
        `-----BEGIN ${title}-----\n${text}\n------END ${title}------\n`;
      return `${formatBlock('NATS USER JWT', issueJwt(account, user, name, claims))}\n*** Keep the seed secret. ***\n\n${formatBlock('USER NKEY SEED', user.seed)}`;
    },
  };
}

function toKey(pair: { getSeed(): Uint8Array }): Key {
  const seed = Buffer.from(pair.getSeed()).toString();
  return { seed, ...deriveKeysFromSeed(seed) };
}

function issueJwt(issuer: Key, subject: Key, name: string, claims: object): string {
  const names = { jti: randomUUID(), iss: issuer.publicKey, sub: subject.publicKey, name };
  const payload = { ...names, iat: Math.floor(Date.now() / 1000), nats: { ...claims, version: 2 } };
  const text = [{ typ: 'JWT', alg: 'ed25519-nkey' }, payload]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${text}.${sign(null, Buffer.from(text), issuer.privateKey).toString('base64url')}`;
}
