import { hash, randomBytes, randomUUID } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  formatQuantity,
  LIMITS,
  minionTarget,
  type SharedFileRequest,
  type SharedFileUploadRequest,
} from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import type { KmsClient } from '../kms/kms.ts';
import { toWireContext } from '../kms/kms-check.ts';
import {
  hasSameNameAndTarget,
  isUnexpired,
  type MinionAddress,
  readSharedFiles,
  type SharedFile,
  updateSharedFiles,
} from './file-list.ts';

/** A request that a master makes on behalf of one of its minions. `token` is the master's identity token. */
export type TransferContext = {
  stream: Bus['sharedFiles'];
  kms: KmsClient;
  call: CallContext;
  minion: MinionAddress;
  token: string;
};

/** Bytes that AES-GCM adds to a piece. */
const TAG_BYTES = 16;

/**
 * Reserves space for a file and creates its key. No key is returned if the same file is already stored and has more
 * than half of its lifetime left. After a key rotation the file is uploaded again, because a rewrap would keep a file
 * key that may have leaked.
 * @throws ColonnadeError `unprocessable` (expired) | `conflict` (replayed, or over the quota)
 */
export async function beginUpload(
  { stream, kms, call, minion }: TransferContext,
  target: MinionAddress,
  { name, size, fingerprint, ttl_s, signed_at_ms: signedAtMs }: SharedFileUploadRequest,
): Promise<{ file: SharedFile; key?: string }> {
  const ttlMs = ttl_s * 1000;
  const draft = {
    id: randomUUID(),
    target,
    name,
    size,
    fingerprint,
    signedAtMs,
    expiresAtMs: signedAtMs + ttlMs,
  };
  if (Math.abs(Date.now() - signedAtMs) > LIMITS.sharedFileSignatureMs || draft.expiresAtMs <= Date.now())
    throw new ColonnadeError('unprocessable', "the request has expired: check the minion's clock");
  const existingFile = (await readSharedFiles(stream, minion)).find(
    (candidate) => hasSameNameAndTarget(candidate, draft) && isFinished(candidate),
  );
  const isSame =
    existingFile?.fingerprint === fingerprint && existingFile.expiresAtMs - existingFile.signedAtMs === ttlMs;
  const key = randomBytes(32).toString('base64');
  const file = { ...draft, key: await kms.seal(buildKeyContext(minion, draft), key, call) };
  const isFresh = isSame && existingFile.expiresAtMs - Date.now() > ttlMs / 2;
  if (isFresh && getKid(existingFile) === getKid(file)) return { file: existingFile };
  await updateSharedFiles(stream, minion, (files) => {
    if (
      files.some((candidate) => hasSameNameAndTarget(candidate, file) && candidate.signedAtMs >= signedAtMs)
    )
      throw new ColonnadeError('conflict', 'the request was replayed, or is older than the stored file');
    const others = files.filter((candidate) => !hasSameNameAndTarget(candidate, file));
    checkQuota([...others, file]);
    // The previous version stays readable until this upload is complete.
    return [
      ...others,
      ...files.filter((candidate) => hasSameNameAndTarget(candidate, file) && isFinished(candidate)),
      file,
    ];
  });
  return { file, key };
}

function checkQuota(files: readonly SharedFile[]): void {
  const bytes = files.filter(isUnexpired).reduce((sum, { size }) => sum + size, 0);
  if (files.length <= LIMITS.sharedFilesPerMinion && bytes <= LIMITS.sharedFilesPerMinionBytes) return;
  const quota = `${LIMITS.sharedFilesPerMinion} files and ${LIMITS.sharedFilesPerMinionBytes / 2 ** 20} MiB`;
  throw new ColonnadeError('conflict', `a minion can share at most ${quota}: wait until some expire`);
}

/** Stores a piece of the minion's own upload. @throws ColonnadeError `not_found` | `unprocessable` (wrong size) */
export async function putPiece(
  { stream, minion }: TransferContext,
  id: string,
  index: number,
  data: Buffer,
): Promise<void> {
  const { size, expiresAtMs } = findUpload(await readSharedFiles(stream, minion), id);
  const expectedBytes = Math.min(LIMITS.sharedFilePieceBytes, size - index * LIMITS.sharedFilePieceBytes);
  if (expectedBytes <= 0 || data.length !== expectedBytes + TAG_BYTES)
    throw new ColonnadeError('unprocessable', `piece ${index} does not match the size of the file`);
  await stream.put(`piece.${id}.${index}`, data, expiresAtMs);
}

/** Makes an upload readable. @throws ColonnadeError `not_found` | `unprocessable` (pieces are missing) */
export async function finishUpload(
  { stream, minion }: TransferContext,
  id: string,
  mac: string,
): Promise<void> {
  const { length: storedPieces } = await stream.list(`piece.${id}`);
  await updateSharedFiles(stream, minion, (files) => {
    const file = findUpload(files, id);
    const pieces = Math.ceil(file.size / LIMITS.sharedFilePieceBytes);
    if (storedPieces < pieces)
      throw new ColonnadeError(
        'unprocessable',
        `the file is truncated: ${storedPieces} of ${formatQuantity(pieces, 'piece')} arrived`,
      );
    return [...files.filter((candidate) => !hasSameNameAndTarget(candidate, file)), { ...file, mac }];
  });
}

/**
 * Returns a file shared with the minion, along with its key. crypto-kms checks for itself that the minion belongs to
 * the master.
 * @throws ColonnadeError `not_found`
 */
export async function beginDownload(transfer: TransferContext, request: SharedFileRequest) {
  const { kms, token, call } = transfer;
  const { source, file } = await findSharedFile(transfer, request);
  const items = [{ context: toWireContext(buildKeyContext(source, file)), enc: file.key }];
  const [decryptedKey] = (await kms.openForWorkload({ token, items }, call)).items;
  if (decryptedKey?.ok)
    return { id: file.id, size: file.size, mac: file.mac, key: String(decryptedKey.result) };
  const reason = `crypto-kms cannot decrypt the file's key (${decryptedKey?.error.code}): send it again from its source`;
  throw new ColonnadeError('kms_refused', reason);
}

/**
 * Returns one encrypted piece of a file shared with the minion.
 * @throws ColonnadeError `not_found`
 */
export async function readPiece(
  transfer: TransferContext,
  request: SharedFileRequest,
  id: string,
  index: number,
): Promise<Buffer> {
  const { file } = await findSharedFile(transfer, request);
  const piece = file.id === id ? await transfer.stream.get(`piece.${id}.${index}`) : undefined;
  if (piece?.data.length) return Buffer.from(piece.data);
  throw new ColonnadeError('not_found', 'there is no such piece; if the file was just replaced, try again');
}

async function findSharedFile({ stream, minion: target }: TransferContext, request: SharedFileRequest) {
  const source = { master: request.source_master ?? target.master, id: request.source };
  const files = (await readSharedFiles(stream, source)).filter(isFinished);
  const file = files.find((candidate) => hasSameNameAndTarget(candidate, { target, name: request.name }));
  if (file !== undefined) return { source, file };
  throw new ColonnadeError('not_found', 'the source shares no such file with this minion, or it has expired');
}

function findUpload(files: readonly SharedFile[], id: string): SharedFile {
  const file = files.find(
    (candidate) => candidate.id === id && isUnexpired(candidate) && !isFinished(candidate),
  );
  if (file !== undefined) return file;
  throw new ColonnadeError(
    'not_found',
    'this minion has no such upload: it has finished, been replaced or expired',
  );
}

function getKid({ key }: SharedFile) {
  return ((key as ValueObject).$enc as ValueObject).kid;
}

function isFinished(file: SharedFile): file is SharedFile & { mac: string } {
  return file.mac !== undefined;
}

/**
 * Binds a file's key to its target, source, name and expiry, so that tampering with the stream cannot make the key
 * decrypt for another file.
 */
function buildKeyContext(source: MinionAddress, { target, name, expiresAtMs }: Omit<SharedFile, 'key'>) {
  const digest = hash('sha256', [source.master, source.id, name, expiresAtMs].join('/'));
  return { ...minionTarget(target.id, target.master), name: `sharedfile/${digest}` };
}
