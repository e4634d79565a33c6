// Works out what the operator's folders of earlier releases did not record.
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Installation } from './installation.ts';

/** Up to 0.6.0, only the file that `apply` wrote last showed that the services had run. */
export const wasDeployedWithoutRecord = ({ dir }: Installation): boolean =>
  existsSync(path.join(dir, 'cli.env'));

/** Up to 0.5.0, Kubernetes had one size, which shows in the key of a second MongoDB member. */
export const findUnrecordedServerLayout = ({ secrets, config }: Installation): string | undefined =>
  secrets.has(`mongodb-mongodb-1.mongodb.${config.kubernetes}.svc.key`) ? 'standard' : undefined;
