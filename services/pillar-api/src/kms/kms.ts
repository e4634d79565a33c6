import { type Bus, isOverMaxPayload } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  carryOrder,
  carryOutline,
  type Endpoint,
  type ErrorCode,
  encodeTree,
  type FieldsChange,
  type GrantedEndpoint,
  keepOrder,
  kmsCheck,
  kmsCreateAuthority,
  kmsDeleteReader,
  kmsDeliverTask,
  kmsDestroyKey,
  kmsEnrol,
  kmsFields,
  kmsHasBootstrap,
  kmsIssueMaster,
  kmsIssueTask,
  kmsJwks,
  kmsListAuthorities,
  kmsListKeys,
  kmsMac,
  kmsMakeEnrolment,
  kmsOpenForApi,
  kmsOpenForWorkload,
  kmsPermitDelivery,
  kmsPutReader,
  kmsRenewWorkload,
  kmsReseal,
  kmsRevokeIdentity,
  kmsRewrap,
  kmsRotateAuthority,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  kmsSignIn,
  kmsTradeToken,
  kmsTypes,
  kmsUndestroyKey,
  kmsUseHostKey,
  kmsVerifyForApi,
  type PillarContext,
  restoreOrder,
  sealedPart,
  type Ungranted,
  zEnc,
} from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import type { Principal } from '../auth/authenticate.ts';
import { checkCount, requireDecryptable, toWire } from './kms-check.ts';

/** A caller that can sign grants with its own API token. */
type Granter = Pick<Principal, 'granted'>;

/** An encrypted value that is moving to another context. */
export type Relocation = { from: PillarContext; to: PillarContext; value: Value };
export type PlacedChange = Omit<FieldsChange, 'context'> & { context: PillarContext };
type ResealResult = { ok: true; result: Value } | { ok: false; error: { code: ErrorCode; message: string } };

/** pillar-api's client for crypto-kms. A call that times out fails with `kms_unavailable`. */
export type Kms = ReturnType<typeof createKms>;

export function createKms(bus: Pick<Bus, 'request'>) {
  async function send<Req extends z.ZodType, Res extends z.ZodType>(
    endpoint: Endpoint<Req, Res>,
    message: z.output<Req>,
    call: Call,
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
    message: Ungranted<Req>,
    call: Call,
  ): Promise<z.output<Res>> {
    return send(endpoint, (await granter.granted(endpoint, message)) as z.output<Req>, call);
  }
  const check = (message: z.output<typeof kmsCheck.request>, call: Call) => send(kmsCheck, message, call);
  return {
    /**
     * @returns the encrypted value, verified to be decryptable
     * @throws ColonnadeError if the value cannot be encrypted or decrypted again
     */
    async seal(context: PillarContext, value: Value, call: Call): Promise<Value> {
      const [sealed] = await this.sealAll([{ context, value }], call);
      return sealed as Value;
    },
    /**
     * Returns the encrypted values in the order given.
     * @throws the errors of `seal`, if any value fails
     */
    async sealAll(values: readonly { context: PillarContext; value: Value }[], call: Call): Promise<Value[]> {
      const requestItems = values.map(({ context, value }) => ({ context: toWire(context), value }));
      const { items } = await send(kmsSeal, { items: requestItems }, call);
      checkCount(items, values);
      const sealed = items.map((item, i) => {
        if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
        return { context: values[i]?.context as PillarContext, value: encodeTree(zEnc, item.result) };
      });
      await requireDecryptable({ check }, sealed, call);
      return sealed.map(({ value }, i) => keepOrder(value, values[i]?.value ?? null));
    },
    async open(granter: Granter, context: PillarContext, stored: Value, call: Call): Promise<Value> {
      const request = { context: toWire(context), enc: sealedPart(stored) };
      return restoreOrder((await sendWithGrant(granter, kmsOpenForApi, request, call)).value, stored);
    },
    /** Decrypts selected secret fields of a structured value, and returns them by ID. */
    async openFields(
      granter: Granter,
      pillar: PillarContext & { value: Value },
      ids: readonly string[],
      call: Call,
    ) {
      const request = { context: toWire(pillar), enc: sealedPart(pillar.value), fields: [...ids] };
      return (await sendWithGrant(granter, kmsOpenForApi, request, call)).value as ValueObject;
    },
    /**
     * Changes the secret fields of structured values.
     * @returns for each change, the new `$enc` (verified to be decryptable) and the generated values
     * @throws the errors of `seal`, if any change fails
     */
    async changeFields(
      changes: readonly PlacedChange[],
      call: Call,
    ): Promise<{ enc: Value; made: Value[] }[]> {
      return (await this.tryChangeFields(changes, call)).map((result) => {
        if (result instanceof ColonnadeError) throw result;
        return result;
      });
    },
    /** Like `changeFields`, but returns an error for each failed change instead of throwing. */
    async tryChangeFields(changes: readonly PlacedChange[], call: Call) {
      const requestItems = changes.map((change) => ({ ...change, context: toWire(change.context) }));
      const { items } = await send(kmsFields, { items: requestItems }, call);
      checkCount(items, changes);
      const results = items.map((item) =>
        item.ok
          ? { enc: encodeTree(zEnc, item.result.enc), made: item.result.made }
          : new ColonnadeError(item.error.code, item.error.message),
      );
      const sealed = results.flatMap((result, i) =>
        result instanceof ColonnadeError
          ? []
          : [{ context: changes[i]?.context as PillarContext, value: result.enc }],
      );
      await requireDecryptable({ check }, sealed, call);
      return results;
    },
    async verify(granter: Granter, context: PillarContext, enc: Value, call: Call): Promise<void> {
      await sendWithGrant(granter, kmsVerifyForApi, { context: toWire(context), enc: sealedPart(enc) }, call);
    },
    /** Re-encrypts values for their new contexts, and returns a separate result or error for each. */
    async reseal(granter: Granter, moves: readonly Relocation[], call: Call): Promise<ResealResult[]> {
      const requestItems = moves.map(({ from, to, value }) => ({
        from: toWire(from),
        to: toWire(to),
        enc: sealedPart(value),
      }));
      const { items } = await sendWithGrant(granter, kmsReseal, { items: requestItems }, call);
      checkCount(items, moves);
      const results = items.map((item, i) => {
        if (!item.ok) return item;
        const before = moves[i]?.value ?? null;
        return {
          ok: true as const,
          result: carryOutline(carryOrder(encodeTree(zEnc, item.result), before), before),
        };
      });
      const sealed = results.flatMap((item, i) =>
        item.ok ? [{ context: moves[i]?.to as PillarContext, value: item.result }] : [],
      );
      await requireDecryptable({ check }, sealed, call);
      return results;
    },
    check,
    types: (message: z.output<typeof kmsTypes.request>, call: Call) => send(kmsTypes, message, call),
    async mac(sha256Hex: string, call: Call): Promise<string> {
      return (await send(kmsMac, { sha256_hex: sha256Hex }, call)).mac_hex;
    },
    putReader: (granter: Granter, reader: Ungranted<typeof kmsPutReader.request>, call: Call) =>
      sendWithGrant(granter, kmsPutReader, reader, call),
    hasBootstrap: async (tokenId: string, call: Call) =>
      (await send(kmsHasBootstrap, { token_id: tokenId }, call)).registered,
    deleteReader: (granter: Granter, tokenId: string, call: Call) =>
      sendWithGrant(granter, kmsDeleteReader, { token_id: tokenId }, call),
    signIn: (message: z.output<typeof kmsSignIn.request>, call: Call) => send(kmsSignIn, message, call),
    tradeToken: (granter: Granter, request: Ungranted<typeof kmsTradeToken.request>, call: Call) =>
      sendWithGrant(granter, kmsTradeToken, request, call),
    issueMaster: (granter: Granter, request: Ungranted<typeof kmsIssueMaster.request>, call: Call) =>
      sendWithGrant(granter, kmsIssueMaster, request, call),
    revokeIdentity: (granter: Granter, jti: string, call: Call) =>
      sendWithGrant(granter, kmsRevokeIdentity, { jti }, call),
    revokeUnlessEnrolled: (granter: Granter, jti: string, call: Call) =>
      sendWithGrant(granter, kmsRevokeIdentity, { jti, unless_enrolled: true }, call),
    issueTask: (granter: Granter, request: Ungranted<typeof kmsIssueTask.request>, call: Call) =>
      sendWithGrant(granter, kmsIssueTask, request, call),
    permitDelivery: (granter: Granter, request: Ungranted<typeof kmsPermitDelivery.request>, call: Call) =>
      sendWithGrant(granter, kmsPermitDelivery, request, call),
    deliverTask: (message: z.output<typeof kmsDeliverTask.request>, call: Call) =>
      send(kmsDeliverTask, message, call),
    renewWorkload: (message: z.output<typeof kmsRenewWorkload.request>, call: Call) =>
      send(kmsRenewWorkload, message, call),
    makeEnrolment: (granter: Granter, request: Ungranted<typeof kmsMakeEnrolment.request>, call: Call) =>
      sendWithGrant(granter, kmsMakeEnrolment, request, call),
    enrol: (message: z.output<typeof kmsEnrol.request>, call: Call) => send(kmsEnrol, message, call),
    useHostKey: (key: string, call: Call) => send(kmsUseHostKey, { key }, call),
    openForWorkload: (message: z.output<typeof kmsOpenForWorkload.request>, call: Call) =>
      send(kmsOpenForWorkload, message, call),
    async listKeys(call: Call) {
      return (await send(kmsListKeys, {}, call)).keys;
    },
    async rotateKey(granter: Granter, name: string, call: Call) {
      return (await sendWithGrant(granter, kmsRotateKey, { name }, call)).version;
    },
    rewrap: (message: z.output<typeof kmsRewrap.request>, call: Call) => send(kmsRewrap, message, call),
    /** @param message must include its grant, which the caller signs earlier */
    setMinVersion: (message: z.output<typeof kmsSetMinVersion.request>, call: Call) =>
      send(kmsSetMinVersion, message, call),
    async destroyKey(granter: Granter, request: Ungranted<typeof kmsDestroyKey.request>, call: Call) {
      return (await sendWithGrant(granter, kmsDestroyKey, request, call)).version;
    },
    async undestroyKey(granter: Granter, request: Ungranted<typeof kmsUndestroyKey.request>, call: Call) {
      return (await sendWithGrant(granter, kmsUndestroyKey, request, call)).version;
    },
    listAuthorities: async (call: Call) => (await send(kmsListAuthorities, {}, call)).authorities,
    createAuthority: (granter: Granter, request: Ungranted<typeof kmsCreateAuthority.request>, call: Call) =>
      sendWithGrant(granter, kmsCreateAuthority, request, call),
    rotateAuthority: (granter: Granter, request: Ungranted<typeof kmsRotateAuthority.request>, call: Call) =>
      sendWithGrant(granter, kmsRotateAuthority, request, call),
    jwks: (call: Call) => send(kmsJwks, {}, call),
  };
}

/** Keeps a timeout or a refused grant from looking like a problem with the caller's own API token. */
function toKmsError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError) || isOverMaxPayload(error)) return error;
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
