import type { Bus } from '@colonnade/bus';
import {
  attachKeyOrder,
  type CallContext,
  ColonnadeError,
  copyKeyOrder,
  copyOutline,
  type Endpoint,
  type ErrorCode,
  encodeTree,
  type GrantedEndpoint,
  getSealedPart,
  kmsChangeSecretFields,
  kmsCheckDecryptable,
  kmsCreateAuthority,
  kmsCreateEnrollment,
  kmsDecryptForWorkload,
  kmsDeleteGrantKey,
  kmsDeliverTaskToken,
  kmsDestroyKey,
  kmsEnroll,
  kmsGetSecretValueTypes,
  kmsHasBootstrapToken,
  kmsIssueMasterToken,
  kmsIssueTaskToken,
  kmsJwks,
  kmsListAuthorities,
  kmsListKeys,
  kmsMac,
  kmsPermitTaskTokenDelivery,
  kmsRegisterGrantKey,
  kmsRenewWorkloadToken,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRevokeIdentity,
  kmsRewrap,
  kmsRotateAuthority,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  kmsSignIn,
  kmsSignInWithHostKey,
  kmsTradeTokenForSignIn,
  kmsUndestroyKey,
  kmsVerifySuppliedCiphertext,
  LIMITS,
  type PillarContext,
  type ReadingKey,
  type RequestWithoutGrant,
  restoreKeyOrder,
  type SecretFieldsChange,
  zEnc,
} from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import type { Principal } from '../auth/authenticate.ts';
import { assertItemCount, requireDecryptable, toWireContext } from './kms-check.ts';

/** A caller that can sign grants with its own API token. */
type Granter = Pick<Principal, 'withGrant'>;

/** An encrypted value that is moving to another context. */
export type SecretRelocation = { from: PillarContext; to: PillarContext; value: Value };
export type PillarFieldsChange = Omit<SecretFieldsChange, 'context'> & { context: PillarContext };
type ResealResult = { ok: true; result: Value } | { ok: false; error: { code: ErrorCode; message: string } };

/** pillar-api's client for crypto-kms. A call that times out fails with `kms_unavailable`. */
export type KmsClient = ReturnType<typeof createKmsClient>;

/**
 * crypto-kms decrypts what it has encrypted, which proves nothing about the other replicas. So a second request checks
 * each value, unless it is new and has the store's own key.
 * @param getExpectedKid names the key whose fingerprint crypto-kms must match before it serves this call
 */
export function createKmsClient(
  bus: Pick<Bus, 'request'>,
  getExpectedKid: (call: CallContext) => string | undefined = () => undefined,
) {
  async function send<Req extends z.ZodType, Res extends z.ZodType>(
    endpoint: Endpoint<Req, Res>,
    message: z.output<Req>,
    call: CallContext,
  ): Promise<z.output<Res>> {
    try {
      return await bus.request(endpoint, message, call);
    } catch (error) {
      throw toKmsError(error);
    }
  }
  // For endpoints that need a grant from the user. Throws if the user cannot sign one.
  async function sendWithGrant<Req extends z.ZodType, Res extends z.ZodType>(
    granter: Granter,
    endpoint: GrantedEndpoint<Req, Res>,
    message: RequestWithoutGrant<Req>,
    call: CallContext,
  ): Promise<z.output<Res>> {
    return send(endpoint, (await granter.withGrant(endpoint, message)) as z.output<Req>, call);
  }
  const check = (message: z.output<typeof kmsCheckDecryptable.request>, call: CallContext) =>
    send(kmsCheckDecryptable, message, call);
  return {
    /**
     * @returns the encrypted value, verified to be decryptable
     * @throws ColonnadeError if the value cannot be encrypted or decrypted again
     */
    async seal(context: PillarContext, value: Value, call: CallContext): Promise<Value> {
      const [sealed] = await this.sealAll([{ context, value }], call);
      return sealed as Value;
    },
    /**
     * Returns the encrypted values in the order given.
     * @throws the errors of `seal`, if any value fails
     */
    async sealAll(
      values: readonly { context: PillarContext; value: Value }[],
      call: CallContext,
    ): Promise<Value[]> {
      const requestItems = values.map(({ context, value }) => ({ context: toWireContext(context), value }));
      const expectedKid = getExpectedKid(call);
      const { items } = await send(kmsSeal, { items: requestItems }, call);
      assertItemCount(items, values);
      const sealed = items.map((item, i) => {
        if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
        const context = values[i]?.context as PillarContext;
        return { context, value: encodeTree(zEnc, item.result), kid: item.result.$enc.kid };
      });
      const unproven = sealed.filter(({ kid }) => kid !== expectedKid);
      await requireDecryptable({ check }, unproven, call);
      return sealed.map(({ value }, i) => attachKeyOrder(value, values[i]?.value ?? null));
    },
    async open(granter: Granter, context: PillarContext, stored: Value, call: CallContext): Promise<Value> {
      const request = { context: toWireContext(context), enc: getSealedPart(stored) };
      return restoreKeyOrder((await sendWithGrant(granter, kmsRevealSecret, request, call)).value, stored);
    },
    /** Decrypts selected secret fields of a structured value, and returns them by ID. */
    async openFields(
      granter: Granter,
      pillar: PillarContext & { value: Value },
      ids: readonly string[],
      call: CallContext,
    ) {
      const request = { context: toWireContext(pillar), enc: getSealedPart(pillar.value), fields: [...ids] };
      return (await sendWithGrant(granter, kmsRevealSecret, request, call)).value as ValueObject;
    },
    /**
     * Changes the secret fields of structured values.
     * @returns for each change, the new `$enc` (verified to be decryptable) and the generated values
     * @throws the errors of `seal`, if any change fails
     */
    async changeFields(
      changes: readonly PillarFieldsChange[],
      call: CallContext,
    ): Promise<{ enc: Value; made: Value[] }[]> {
      return (await this.tryChangeFields(changes, call)).map((result) => {
        if (result instanceof ColonnadeError) throw result;
        return result;
      });
    },
    /** Like `changeFields`, but returns an error for each failed change instead of throwing. */
    async tryChangeFields(changes: readonly PillarFieldsChange[], call: CallContext) {
      const requestItems = changes.map((change) => ({ ...change, context: toWireContext(change.context) }));
      const expectedKid = getExpectedKid(call);
      const { items } = await send(kmsChangeSecretFields, { items: requestItems }, call);
      assertItemCount(items, changes);
      const results = items.map((item) =>
        item.ok
          ? { enc: encodeTree(zEnc, item.result.enc), made: item.result.made }
          : new ColonnadeError(item.error.code, item.error.message),
      );
      const unproven = items.flatMap((item, i) => {
        const { context, keep, also } = changes[i] as PillarFieldsChange;
        if (!item.ok || (!keep && !also && item.result.enc.$enc.kid === expectedKid)) return [];
        return [{ context, value: encodeTree(zEnc, item.result.enc) }];
      });
      await requireDecryptable({ check }, unproven, call);
      return results;
    },
    async verify(granter: Granter, context: PillarContext, enc: Value, call: CallContext): Promise<void> {
      await sendWithGrant(
        granter,
        kmsVerifySuppliedCiphertext,
        { context: toWireContext(context), enc: getSealedPart(enc) },
        call,
      );
    },
    /** Re-encrypts values for their new contexts, and returns a separate result or error for each. */
    async reseal(
      granter: Granter,
      moves: readonly SecretRelocation[],
      call: CallContext,
    ): Promise<ResealResult[]> {
      const requestItems = moves.map(({ from, to, value }) => ({
        from: toWireContext(from),
        to: toWireContext(to),
        enc: getSealedPart(value),
      }));
      const { items } = await sendWithGrant(granter, kmsResealMovedSecrets, { items: requestItems }, call);
      assertItemCount(items, moves);
      const results = items.map((item, i) => {
        if (!item.ok) return item;
        const before = moves[i]?.value ?? null;
        return {
          ok: true as const,
          result: copyOutline(copyKeyOrder(encodeTree(zEnc, item.result), before), before),
        };
      });
      const sealed = results.flatMap((item, i) =>
        item.ok ? [{ context: moves[i]?.to as PillarContext, value: item.result }] : [],
      );
      await requireDecryptable({ check }, sealed, call);
      return results;
    },
    /** Lets a service's keys decrypt these collections. Call it before the commit that gives them to the service. */
    async giveServiceCollections(
      granter: Granter,
      { service, collections }: { service: string; collections: readonly string[] },
      call: CallContext,
    ): Promise<void> {
      for (const batch of toBatches(collections))
        await sendWithGrant(granter, kmsVerifySuppliedCiphertext, { service, collections: batch }, call);
    },
    /** Leaves out the enrollments that handle only events. */
    async findReadingKeys(enrollmentIds: readonly string[], call: CallContext): Promise<ReadingKey[]> {
      const keys: ReadingKey[] = [];
      for (const sids of toBatches(enrollmentIds))
        keys.push(...((await send(kmsJwks, { sids }, call)).reading_keys ?? []));
      return keys;
    },
    check,
    types: (message: z.output<typeof kmsGetSecretValueTypes.request>, call: CallContext) =>
      send(kmsGetSecretValueTypes, message, call),
    async mac(sha256Hex: string, call: CallContext): Promise<string> {
      return (await send(kmsMac, { sha256_hex: sha256Hex }, call)).mac_hex;
    },
    putReader: (
      granter: Granter,
      reader: RequestWithoutGrant<typeof kmsRegisterGrantKey.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsRegisterGrantKey, reader, call),
    hasBootstrap: async (tokenId: string, call: CallContext) =>
      (await send(kmsHasBootstrapToken, { token_id: tokenId }, call)).registered,
    deleteReader: (granter: Granter, tokenId: string, call: CallContext) =>
      sendWithGrant(granter, kmsDeleteGrantKey, { token_id: tokenId }, call),
    signIn: (message: z.output<typeof kmsSignIn.request>, call: CallContext) =>
      send(kmsSignIn, message, call),
    tradeToken: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsTradeTokenForSignIn.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsTradeTokenForSignIn, request, call),
    issueMaster: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsIssueMasterToken.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsIssueMasterToken, request, call),
    revokeIdentity: (granter: Granter, jti: string, call: CallContext) =>
      sendWithGrant(granter, kmsRevokeIdentity, { jti }, call),
    isRevoked: async (jti: string, call: CallContext) =>
      (await send(kmsJwks, { jti }, call)).revoked !== false,
    revokeUnlessEnrolled: (granter: Granter, jti: string, call: CallContext) =>
      sendWithGrant(granter, kmsRevokeIdentity, { jti, unless_enrolled: true }, call),
    issueTask: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsIssueTaskToken.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsIssueTaskToken, request, call),
    permitDelivery: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsPermitTaskTokenDelivery.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsPermitTaskTokenDelivery, request, call),
    deliverTask: (message: z.output<typeof kmsDeliverTaskToken.request>, call: CallContext) =>
      send(kmsDeliverTaskToken, message, call),
    renewWorkload: (message: z.output<typeof kmsRenewWorkloadToken.request>, call: CallContext) =>
      send(kmsRenewWorkloadToken, message, call),
    createEnrollment: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsCreateEnrollment.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsCreateEnrollment, request, call),
    enroll: (message: z.output<typeof kmsEnroll.request>, call: CallContext) =>
      send(kmsEnroll, message, call),
    useHostKey: (key: string, call: CallContext) => send(kmsSignInWithHostKey, { key }, call),
    openForWorkload: (message: z.output<typeof kmsDecryptForWorkload.request>, call: CallContext) =>
      send(kmsDecryptForWorkload, message, call),
    async listKeys(call: CallContext) {
      return (await send(kmsListKeys, {}, call)).keys;
    },
    async rotateKey(granter: Granter, name: string, call: CallContext) {
      return (await sendWithGrant(granter, kmsRotateKey, { name }, call)).version;
    },
    rewrap: (message: z.output<typeof kmsRewrap.request>, call: CallContext) =>
      send(kmsRewrap, message, call),
    /** @param message must include its grant, which the caller signs earlier */
    setMinVersion: (message: z.output<typeof kmsSetMinVersion.request>, call: CallContext) =>
      send(kmsSetMinVersion, message, call),
    async destroyKey(
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsDestroyKey.request>,
      call: CallContext,
    ) {
      return (await sendWithGrant(granter, kmsDestroyKey, request, call)).version;
    },
    async undestroyKey(
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsUndestroyKey.request>,
      call: CallContext,
    ) {
      return (await sendWithGrant(granter, kmsUndestroyKey, request, call)).version;
    },
    listAuthorities: async (call: CallContext) => (await send(kmsListAuthorities, {}, call)).authorities,
    createAuthority: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsCreateAuthority.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsCreateAuthority, request, call),
    rotateAuthority: (
      granter: Granter,
      request: RequestWithoutGrant<typeof kmsRotateAuthority.request>,
      call: CallContext,
    ) => sendWithGrant(granter, kmsRotateAuthority, request, call),
    jwks: (call: CallContext) => send(kmsJwks, {}, call),
  };
}

function toBatches(ids: readonly string[]): string[][] {
  const size = LIMITS.kmsBatchItems;
  return Array.from({ length: Math.ceil(ids.length / size) }, (_, i) => ids.slice(i * size, (i + 1) * size));
}

/** Keeps a timeout or a refused grant from looking like a problem with the caller's own API token. */
function toKmsError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError) || error.reason === 'over_max_payload') return error;
  switch (error.code) {
    case 'bus_unavailable':
    case 'unavailable':
      return new ColonnadeError('kms_unavailable', 'crypto-kms does not answer', { cause: error });
    case 'unauthorized':
    case 'forbidden':
      return new ColonnadeError('kms_refused', `crypto-kms refuses: ${error.message}`, {
        cause: error,
      });
    default:
      return error;
  }
}
