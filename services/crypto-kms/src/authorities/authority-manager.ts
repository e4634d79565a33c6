import { X509Certificate } from 'node:crypto';
import { type CertificateAuthority, ColonnadeError, DAY_MS } from '@colonnade/contracts';
import type { Keyring } from '@colonnade/keyring';
import type { CaRoot } from '../generate/key-pairs.ts';
import type { KeyGenerationThread } from '../generate/thread.ts';
import type { AuthorityStore, DecryptedAuthority } from './authority-store.ts';

const ROOT_VALID_MS = 3650 * DAY_MS;

export type CaSigner = { authority: CertificateAuthority; root: CaRoot };

/** The certificate authorities. Every method can also throw errors from `KmsStateStore`. */
export type AuthorityManager = {
  list(): Promise<CertificateAuthority[]>;
  /** @throws ColonnadeError `unprocessable` if there is no such CA */
  getSigner(name: string): Promise<CaSigner>;
  /** @throws ColonnadeError `already_exists` | `conflict` */
  create(request: Pick<CertificateAuthority, 'name' | 'hosts' | 'names'>): Promise<CertificateAuthority>;
  /**
   * Advances a rotation from `step` to the next step.
   * @throws ColonnadeError `not_found` | `conflict`
   */
  rotate(name: string, step: number): Promise<CertificateAuthority>;
};

/** @param store undefined if there is no root key */
export function createAuthorityManager(
  store: AuthorityStore | undefined,
  keyring: Pick<Keyring, 'refresh' | 'hasRootKeyChanged'> | undefined,
  thread: KeyGenerationThread,
): AuthorityManager {
  const find = async (name: string) => (await store?.read())?.find((authority) => authority.name === name);
  const generateRoot = (name: string) => thread.generate('root', { name, validMs: ROOT_VALID_MS });
  const add = async (authority: DecryptedAuthority): Promise<boolean> => {
    if (store === undefined || keyring === undefined)
      throw new ColonnadeError('conflict', 'a CA needs a keyring: start crypto-kms with KMS_ROOT_KEY_FILE');
    await keyring.refresh();
    if (keyring.hasRootKeyChanged())
      throw new ColonnadeError(
        'conflict',
        'the root key has changed: restart every crypto-kms with the new one',
      );
    return await store.add(authority);
  };
  const buildNextStep = async ({
    name,
    state,
    roots,
  }: DecryptedAuthority): Promise<Pick<DecryptedAuthority, 'state' | 'roots'>> => {
    if (state === 'steady') return { state: 'trusting-new', roots: [...roots, await generateRoot(name)] };
    if (state === 'trusting-new') return { state: 'signing-with-new', roots: roots.toReversed() };
    return { state: 'steady', roots: roots.slice(0, 1) };
  };
  return {
    list: async () => (await store?.read())?.map(toAuthorityView) ?? [],
    async getSigner(name) {
      const authority = await find(name);
      if (authority !== undefined)
        return { authority: toAuthorityView(authority), root: authority.roots[0] as CaRoot };
      throw new ColonnadeError('unprocessable', 'there is no such CA; "colonnade ca create" creates it');
    },
    async create({ name, hosts, names }) {
      const first: DecryptedAuthority = {
        name,
        hosts,
        names,
        state: 'steady',
        step: 1,
        roots: [await generateRoot(name)],
      };
      if ((await find(name)) === undefined && (await add(first))) return toAuthorityView(first);
      throw new ColonnadeError('already_exists', `the CA ${name} already exists`);
    },
    async rotate(name, step) {
      const current = await find(name);
      if (current === undefined) throw new ColonnadeError('not_found', 'there is no such CA');
      const next =
        current.step === step ? { ...current, ...(await buildNextStep(current)), step: step + 1 } : undefined;
      if (next !== undefined && (await add(next))) return toAuthorityView(next);
      throw new ColonnadeError(
        'conflict',
        `another request has just completed this rotation step for the CA ${name}`,
      );
    },
  };
}

function toAuthorityView({
  name,
  hosts,
  names,
  state,
  step,
  roots,
}: DecryptedAuthority): CertificateAuthority {
  const bundle = roots.map(({ cert }) => cert).join('');
  const expiresAtMs = new X509Certificate(bundle).validToDate.getTime();
  return { name, hosts, names, state, step, bundle, expires_at_ms: expiresAtMs };
}
