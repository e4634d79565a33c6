import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Session } from '../session.ts';

/** Returns undefined if the server doesn't tell. An outage only warns, so that new tokens aren't lost. */
export async function fetchInstallationId(
  api: TypedApiClient,
  { out }: Session,
): Promise<string | undefined> {
  try {
    return (await api.call('GET /health', {})).installation_id;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    out.note(
      `warning: the installation's ID is unknown (${error.message}), so this installer won't notice a master that belongs to another installation`,
    );
    return undefined;
  }
}
