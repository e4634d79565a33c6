import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  AUDIT_STREAM,
  type AuditEvent,
  BOOTSTRAP_SUB,
  ColonnadeError,
  computeGrantRequestDigest,
  decodeAuditMessage,
  deriveGrantKey,
  GRANT_AUDIENCE,
  type GrantAction,
  type GrantedEndpoint,
  type RequestWithoutGrant,
  startCall,
} from '@colonnade/contracts';
import { createLogger } from '@colonnade/service-kit';
import { type RealBusOptions, startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { SignJWT } from 'jose';
import type { z } from 'zod';
import { createKms, readKmsConfig } from '../src/index.ts';

export const KEK_B64 = randomBytes(32).toString('base64');
export const call = (budgetMs = 5000) => startCall(budgetMs);

export async function assertRejectsWithCode(work: Promise<unknown>, code: string): Promise<void> {
  await assert.rejects(work, (error: unknown) => {
    assert.ok(error instanceof ColonnadeError, String(error));
    assert.equal(error.code, code, error.message);
    return true;
  });
}

/** Creates an API token in pillar-api's format. */
export function makeApiToken(): { token: string; id: string } {
  const id = randomBytes(8).toString('hex');
  return { token: `col_${id}_${randomBytes(32).toString('base64url')}`, id };
}

export type GrantClaims = {
  sub: string;
  act: GrantAction;
  res: string;
  jti?: string;
  iat?: number;
  exp?: number;
  aud?: string;
};

/** Adds a grant for exactly this request, signed with the holder's API token. */
export async function withGrant<Req extends z.ZodType>(
  holder: { token: string; sub: string },
  endpoint: GrantedEndpoint<Req>,
  message: RequestWithoutGrant<Req>,
): Promise<z.output<Req>> {
  const claims = { sub: holder.sub, act: endpoint.grant, res: computeGrantRequestDigest(endpoint, message) };
  return { ...message, grant: await signGrant(holder.token, claims) } as z.output<Req>;
}

/** Signs a grant the way pillar-api does while it has the user's token. */
export async function signGrant(apiToken: string, claims: GrantClaims): Promise<string> {
  const iat = claims.iat ?? Math.floor(Date.now() / 1000);
  const body = { jti: randomUUID(), aud: GRANT_AUDIENCE, ...claims, iat, exp: claims.exp ?? iat + 30 };
  return new SignJWT(body)
    .setProtectedHeader({ alg: 'HS256', kid: apiToken.split('_')[1] as string })
    .sign(deriveGrantKey(apiToken));
}

/** Sets up a real bus, a state folder and a bootstrap token file. `start` runs a KMS on them. */
export async function prepareKms(options: RealBusOptions = {}) {
  const stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('kms'));
  const bus = stack.use(await startRealBus(options));
  const admin = makeApiToken();
  const bootstrapFile = path.join(dir.path, 'bootstrap-token');
  await writeFile(bootstrapFile, `${admin.token}\n`, { mode: 0o600 });
  const env = {
    PILLARS_KEK_B64: KEK_B64,
    KMS_STATE_DIR: path.join(dir.path, 'state'),
    BOOTSTRAP_TOKEN_FILE: bootstrapFile,
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed('crypto-kms'),
    OPS_PORT: '0',
  };
  const logLines: string[] = [];
  const logger = createLogger({
    service: 'crypto-kms',
    level: 'debug',
    destination: { write: (line) => void logLines.push(line) },
  });
  return {
    bus,
    admin,
    /** Adds a grant from the bootstrap admin to a request. */
    withAdminGrant: <Req extends z.ZodType>(
      endpoint: GrantedEndpoint<Req>,
      message: RequestWithoutGrant<Req>,
    ) => withGrant({ token: admin.token, sub: BOOTSTRAP_SUB }, endpoint, message),
    env,
    dir: dir.path,
    stateDir: env.KMS_STATE_DIR,
    logLines,
    /** Returns all audit records stored so far. Records for `seal` and `open` may arrive after their replies. */
    async readAuditRecords(): Promise<AuditEvent[]> {
      const observer = await bus.connectObserver();
      const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
      const { messages } = info.json<{ state: { messages: number } }>().state;
      const records: AuditEvent[] = [];
      for (let seq = 1; seq <= messages; seq += 1) {
        const reply = await observer.request(
          `$JS.API.STREAM.MSG.GET.${AUDIT_STREAM}`,
          JSON.stringify({ seq }),
        );
        const { data } = reply.json<{ message: { data: string } }>().message;
        records.push(...decodeAuditMessage(Buffer.from(data, 'base64')));
      }
      await observer.close();
      return records;
    },
    async start(overrides: Record<string, string | undefined> = {}) {
      return stack.use(await createKms(readKmsConfig({ ...env, ...overrides }), { logger }));
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export type PreparedKms = Awaited<ReturnType<typeof prepareKms>>;
