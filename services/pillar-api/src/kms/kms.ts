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
type Resealed = { ok: true; result: Value } | { ok: false; error: { code: ErrorCode; message: string } };

/** pillar-api's client for crypto-kms. A call that times out fails with `kms_unavailable`. */
export type Kms = ReturnType<typeof createKms>;

export function createKms(bus: Pick<Bus, 'request'>) {
  async function ask<Req extends z.ZodType, Res extends z.ZodType>(
    endpoint: Endpoint<Req, Res>,
    message: z.output<Req>,
    call: Call,
  ): Promise<z.output<Res>> {
    try {
      return await bus.request(endpoint, message, call);
    } catch (thrown) {
      throw asKmsError(thrown);
    }
  }
  // For endpoints that need a grant from the user. Throws if the user cannot sign one.
  async function askFor<Req extends z.ZodType, Res extends z.ZodType>(
    by: Granter,
    endpoint: GrantedEndpoint<Req, Res>,
    message: Ungranted<Req>,
    call: Call,
  ): Promise<z.output<Res>> {
    return ask(endpoint, (await by.granted(endpoint, message)) as z.output<Req>, call);
  }
  const check = (message: z.output<typeof kmsCheck.request>, call: Call) => ask(kmsCheck, message, call);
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
      const asked = values.map(({ context, value }) => ({ context: toWire(context), value }));
      const { items } = await ask(kmsSeal, { items: asked }, call);
      checkCount(items, values);
      const sealed = items.map((item, i) => {
        if (!item.ok) throw new ColonnadeError(item.error.code, item.error.message);
        return { context: values[i]?.context as PillarContext, value: encodeTree(zEnc, item.result) };
      });
      await requireDecryptable({ check }, sealed, call);
      return sealed.map(({ value }, i) => keepOrder(value, values[i]?.value ?? null));
    },
    async open(by: Granter, context: PillarContext, stored: Value, call: Call): Promise<Value> {
      const asked = { context: toWire(context), enc: sealedPart(stored) };
      return restoreOrder((await askFor(by, kmsOpenForApi, asked, call)).value, stored);
    },
    /** Decrypts selected secret fields of a structured value, and returns them by ID. */
    async openFields(
      by: Granter,
      pillar: PillarContext & { value: Value },
      ids: readonly string[],
      call: Call,
    ) {
      const asked = { context: toWire(pillar), enc: sealedPart(pillar.value), fields: [...ids] };
      return (await askFor(by, kmsOpenForApi, asked, call)).value as ValueObject;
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
      return (await this.tryChangeFields(changes, call)).map((done) => {
        if (done instanceof ColonnadeError) throw done;
        return done;
      });
    },
    /** Like `changeFields`, but returns an error for each failed change instead of throwing. */
    async tryChangeFields(changes: readonly PlacedChange[], call: Call) {
      const asked = changes.map((change) => ({ ...change, context: toWire(change.context) }));
      const { items } = await ask(kmsFields, { items: asked }, call);
      checkCount(items, changes);
      const done = items.map((item) =>
        item.ok
          ? { enc: encodeTree(zEnc, item.result.enc), made: item.result.made }
          : new ColonnadeError(item.error.code, item.error.message),
      );
      const sealed = done.flatMap((one, i) =>
        one instanceof ColonnadeError
          ? []
          : [{ context: changes[i]?.context as PillarContext, value: one.enc }],
      );
      await requireDecryptable({ check }, sealed, call);
      return done;
    },
    async verify(by: Granter, context: PillarContext, enc: Value, call: Call): Promise<void> {
      await askFor(by, kmsVerifyForApi, { context: toWire(context), enc: sealedPart(enc) }, call);
    },
    /** Re-encrypts values for their new contexts, and returns a separate result or error for each. */
    async reseal(by: Granter, moves: readonly Relocation[], call: Call): Promise<Resealed[]> {
      const asked = moves.map(({ from, to, value }) => ({
        from: toWire(from),
        to: toWire(to),
        enc: sealedPart(value),
      }));
      const { items } = await askFor(by, kmsReseal, { items: asked }, call);
      checkCount(items, moves);
      const done = items.map((item, i) => {
        if (!item.ok) return item;
        const before = moves[i]?.value ?? null;
        return {
          ok: true as const,
          result: carryOutline(carryOrder(encodeTree(zEnc, item.result), before), before),
        };
      });
      const sealed = done.flatMap((item, i) =>
        item.ok ? [{ context: moves[i]?.to as PillarContext, value: item.result }] : [],
      );
      await requireDecryptable({ check }, sealed, call);
      return done;
    },
    check,
    types: (message: z.output<typeof kmsTypes.request>, call: Call) => ask(kmsTypes, message, call),
    async mac(sha256Hex: string, call: Call): Promise<string> {
      return (await ask(kmsMac, { sha256_hex: sha256Hex }, call)).mac_hex;
    },
    putReader: (by: Granter, reader: Ungranted<typeof kmsPutReader.request>, call: Call) =>
      askFor(by, kmsPutReader, reader, call),
    hasBootstrap: async (tokenId: string, call: Call) =>
      (await ask(kmsHasBootstrap, { token_id: tokenId }, call)).registered,
    deleteReader: (by: Granter, tokenId: string, call: Call) =>
      askFor(by, kmsDeleteReader, { token_id: tokenId }, call),
    signIn: (message: z.output<typeof kmsSignIn.request>, call: Call) => ask(kmsSignIn, message, call),
    tradeToken: (by: Granter, asked: Ungranted<typeof kmsTradeToken.request>, call: Call) =>
      askFor(by, kmsTradeToken, asked, call),
    issueMaster: (by: Granter, asked: Ungranted<typeof kmsIssueMaster.request>, call: Call) =>
      askFor(by, kmsIssueMaster, asked, call),
    revokeIdentity: (by: Granter, jti: string, call: Call) => askFor(by, kmsRevokeIdentity, { jti }, call),
    revokeUnlessEnrolled: (by: Granter, jti: string, call: Call) =>
      askFor(by, kmsRevokeIdentity, { jti, unless_enrolled: true }, call),
    issueTask: (by: Granter, asked: Ungranted<typeof kmsIssueTask.request>, call: Call) =>
      askFor(by, kmsIssueTask, asked, call),
    permitDelivery: (by: Granter, asked: Ungranted<typeof kmsPermitDelivery.request>, call: Call) =>
      askFor(by, kmsPermitDelivery, asked, call),
    deliverTask: (message: z.output<typeof kmsDeliverTask.request>, call: Call) =>
      ask(kmsDeliverTask, message, call),
    renewWorkload: (message: z.output<typeof kmsRenewWorkload.request>, call: Call) =>
      ask(kmsRenewWorkload, message, call),
    makeEnrolment: (by: Granter, asked: Ungranted<typeof kmsMakeEnrolment.request>, call: Call) =>
      askFor(by, kmsMakeEnrolment, asked, call),
    enrol: (message: z.output<typeof kmsEnrol.request>, call: Call) => ask(kmsEnrol, message, call),
    useHostKey: (key: string, call: Call) => ask(kmsUseHostKey, { key }, call),
    openForWorkload: (message: z.output<typeof kmsOpenForWorkload.request>, call: Call) =>
      ask(kmsOpenForWorkload, message, call),
    async listKeys(call: Call) {
      return (await ask(kmsListKeys, {}, call)).keys;
    },
    async rotateKey(by: Granter, name: string, call: Call) {
      return (await askFor(by, kmsRotateKey, { name }, call)).version;
    },
    rewrap: (message: z.output<typeof kmsRewrap.request>, call: Call) => ask(kmsRewrap, message, call),
    /** @param message must include its grant, which the caller signs earlier */
    setMinVersion: (message: z.output<typeof kmsSetMinVersion.request>, call: Call) =>
      ask(kmsSetMinVersion, message, call),
    async destroyKey(by: Granter, asked: Ungranted<typeof kmsDestroyKey.request>, call: Call) {
      return (await askFor(by, kmsDestroyKey, asked, call)).version;
    },
    async undestroyKey(by: Granter, asked: Ungranted<typeof kmsUndestroyKey.request>, call: Call) {
      return (await askFor(by, kmsUndestroyKey, asked, call)).version;
    },
    listAuthorities: async (call: Call) => (await ask(kmsListAuthorities, {}, call)).authorities,
    createAuthority: (by: Granter, asked: Ungranted<typeof kmsCreateAuthority.request>, call: Call) =>
      askFor(by, kmsCreateAuthority, asked, call),
    rotateAuthority: (by: Granter, asked: Ungranted<typeof kmsRotateAuthority.request>, call: Call) =>
      askFor(by, kmsRotateAuthority, asked, call),
    jwks: (call: Call) => ask(kmsJwks, {}, call),
  };
}

/** Keeps a timeout or a refused grant from looking like a problem with the caller's own API token. */
function asKmsError(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError) || isOverMaxPayload(thrown)) return thrown;
  switch (thrown.code) {
    case 'bus_unavailable':
    case 'unavailable':
      return new ColonnadeError('kms_unavailable', 'crypto-kms does not answer', { cause: thrown });
    case 'unauthorized':
    case 'forbidden':
      return new ColonnadeError('kms_refused', `crypto-kms refuses: ${thrown.message}`, {
        cause: thrown,
      });
    default:
      return thrown;
  }
}
