import { type CallContext, ColonnadeError, toIsoTime } from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { implement, type Route } from '../http/route.ts';
import {
  beginDownload,
  beginUpload,
  finishUpload,
  putPiece,
  readPiece,
  type TransferContext,
} from '../shared-files/transfer.ts';
import type { RouteDeps } from './deps.ts';
import { requireMinionOfCallingMaster, requireWorkloadIdentity } from './identity.ts';

/** Routes for sharing files between minions. A master uploads and downloads on behalf of its own minions only. */
export function sharedFileRoutes({ estate, kms, bus }: RouteDeps): readonly Route[] {
  const authorizeTransfer = async (
    id: string,
    { principal, call }: { principal: Principal; call: CallContext },
  ): Promise<TransferContext> => {
    const { identity, token } = requireWorkloadIdentity(principal);
    const minion = await requireMinionOfCallingMaster(estate, identity.workload, id);
    return { stream: bus.sharedFiles, kms, call, minion, token };
  };
  return [
    implement('POST /shared-files', async ({ body, ...input }) => {
      const transfer = await authorizeTransfer(body.source, input);
      const target = { master: body.target_master ?? transfer.minion.master, id: body.target };
      if ((await estate.store.getMinion(target.master, target.id)) === undefined)
        throw new ColonnadeError('not_found', 'target: there is no such minion; check its id and its master');
      const { file, key } = await beginUpload(transfer, target, body);
      return { body: { id: file.id, key, expires_at: toIsoTime(file.expiresAtMs) } };
    }),
    implement('PUT /shared-files/:id/pieces/:index', async ({ params: { id, index }, body, ...input }) => {
      await putPiece(
        await authorizeTransfer(body.source, input),
        id,
        Number(index),
        Buffer.from(body.data, 'base64'),
      );
      return {};
    }),
    implement('POST /shared-files/:id/finish', async ({ params, body, ...input }) => {
      await finishUpload(await authorizeTransfer(body.source, input), params.id, body.mac);
      return {};
    }),
    implement('POST /shared-files/open', async ({ body, ...input }) => ({
      body: await beginDownload(await authorizeTransfer(body.target, input), body),
    })),
    implement('GET /shared-files/:id/pieces/:index', async ({ params: { id, index }, query, ...input }) => {
      const piece = await readPiece(await authorizeTransfer(query.target, input), query, id, Number(index));
      return { body: { data: piece.toString('base64') } };
    }),
  ];
}
