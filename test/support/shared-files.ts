import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createApiClient } from '@colonnade/embedded';
import { getProgramPath } from './bundles.ts';
import type { TestStack } from './stack.ts';

/** Provisions the stream for shared files, as an operator would. */
export async function provisionSharedFiles({ stack }: TestStack, mib: number): Promise<void> {
  const env = {
    NATS_URL: stack.nats.url,
    NATS_NKEY_SEED_FILE: stack.secrets.busNkeyFiles.provisioner,
    SHARED_FILES_MAX_MIB: String(mib),
  };
  await promisify(execFile)(process.execPath, [getProgramPath('provision'), 'streams'], { env });
}

/** Enrolls a master and returns the token of its new identity. */
export async function enrollMaster(
  { api, stack }: Pick<TestStack, 'api' | 'stack'>,
  master: string,
): Promise<string> {
  const getToken = ({ value }: { value: unknown }) => (value as { token: string }).token;
  const enrollmentToken = getToken(await api.call('POST', `/masters/${master}/enrolments`, {}));
  return getToken(await createApiClient(stack.api.url, enrollmentToken).call('POST', '/identity/enrol'));
}
