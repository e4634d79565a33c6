import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { LIMITS } from '../limits.ts';
import { zMasterId, zMinionId } from '../names.ts';
import { secretField, zTime } from './common.ts';
import { defineOperation } from './operation.ts';

/** Holds the encrypted pieces of files shared between minions, and each source's file list. Every message expires. */
export const SHARED_FILES_STREAM = 'SHARED_FILES';
export const SHARED_FILES_PREFIX = 'colonnade.files.v1';

const zName = z
  .string()
  .regex(
    /^\w[\w.-]{0,127}$/u,
    'must be 1–128 characters from A-Z a-z 0-9 . _ - and must not begin with . or -',
  );
const zMac = z.string().regex(/^[0-9a-f]{64}$/u, 'must be 64 hex digits');
const zFilePath = z.strictObject({ id: z.uuid() });
const zPiecePath = zFilePath.extend({
  index: z.string().regex(/^(?:0|[1-9]\d{0,3})$/u, 'must be a non-negative integer'),
});

const zSharedFileUploadRequest = z.strictObject({
  source: zMinionId,
  target: zMinionId,
  target_master: zMasterId.optional(),
  name: zName,
  size: int({ min: 0, max: LIMITS.sharedFileBytes }),
  ttl_s: int({ min: 1, max: LIMITS.sharedFileLifeMs / 1000 }),
  signed_at_ms: int({ min: 0 }),
  fingerprint: zMac,
});
export type SharedFileUploadRequest = z.infer<typeof zSharedFileUploadRequest>;

const zSharedFileRequest = z.strictObject({
  source: zMinionId,
  source_master: zMasterId.optional(),
  target: zMinionId,
  name: zName,
});
export type SharedFileRequest = z.infer<typeof zSharedFileRequest>;

const MASTER_OPERATION = {
  permission: 'identity:minions',
  scope: 'none',
  team: 'never',
  fields: {
    source: 'The minion that shares the file.',
    source_master: "The source's master. Default: the caller.",
    target: 'The minion that may read the file.',
    target_master: "The target's master. Default: the caller.",
    name: 'Name by which both minions know the file.',
    size: 'Size of the file in bytes.',
    ttl_s: 'Lifetime of the file in seconds, counted from the signature.',
    signed_at_ms: 'When the source signed its request, in milliseconds since 1970.',
    fingerprint: 'A keyed hash of the content, used to avoid uploading the same content again.',
    data: "The piece, encrypted with the file's key and encoded as base64.",
    mac: "A MAC of the content, computed with the file's key.",
  },
} as const;

// An example cannot contain the current time, so each one expects an error.
const REFUSED_EXAMPLE = { bearer: '$master_token', refused: 404 };
const FILE = { source: 'ca-1.example', target: 'mail-1.example', name: 'certificate' };
const PIECE = { id: '3f0c8a52-7d1e-4b69-9a40-5e2b6c1d8f73', index: '0' };
const MAC = '5e'.repeat(32);

/** A master calls these on behalf of a minion after verifying the minion's signature. */
export const SHARED_FILE_OPERATIONS = [
  defineOperation('POST /shared-files', {
    ...MASTER_OPERATION,
    summary: "Starts uploading a file from one minion to another, and returns the file's key",
    idempotency: 'refused',
    body: zSharedFileUploadRequest,
    /** `key` is omitted if the same file has already been uploaded. */
    answer: z.strictObject({ id: z.string(), key: secretField(z.string()).optional(), expires_at: zTime }),
    example: {
      ...REFUSED_EXAMPLE,
      body: { ...FILE, size: 2, ttl_s: 3600, signed_at_ms: 1767225600000, fingerprint: MAC },
    },
  }),
  defineOperation('PUT /shared-files/:id/pieces/:index', {
    ...MASTER_OPERATION,
    summary: 'Stores one encrypted piece of a shared file',
    params: zPiecePath,
    body: z.strictObject({ source: zMinionId, data: secretField(z.string()) }),
    example: {
      ...REFUSED_EXAMPLE,
      params: PIECE,
      body: { source: FILE.source, data: 'q83vEjRWeJCrze8SNFZ4kKvN' },
    },
  }),
  defineOperation('POST /shared-files/:id/finish', {
    ...MASTER_OPERATION,
    summary: 'Finishes an upload. The file replaces any previous file with the same name',
    params: zFilePath,
    body: z.strictObject({ source: zMinionId, mac: zMac }),
    example: { ...REFUSED_EXAMPLE, params: { id: PIECE.id }, body: { source: FILE.source, mac: MAC } },
  }),
  defineOperation('POST /shared-files/open', {
    ...MASTER_OPERATION,
    summary: "Returns a shared file's details and key to the target's master",
    idempotency: 'refused',
    body: zSharedFileRequest,
    answer: z.strictObject({ id: z.string(), key: secretField(z.string()), size: int(), mac: zMac }),
    example: { ...REFUSED_EXAMPLE, body: FILE },
  }),
  defineOperation('GET /shared-files/:id/pieces/:index', {
    ...MASTER_OPERATION,
    summary: 'Returns one encrypted piece of a shared file',
    params: zPiecePath,
    query: zSharedFileRequest,
    answer: z.strictObject({ data: secretField(z.string()) }),
    example: { ...REFUSED_EXAMPLE, params: PIECE, query: FILE },
  }),
] as const;
